#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "store/mvcc/key_index.h"
#include "store/mvcc/store.h"

namespace kvorum::mvcc {

/// As RangeResult::Check, but a record may then lack its value: a large one is not read, and a compressed one
/// is not decompressed.
absl::Status CheckWithoutValue(RangeResult& result, size_t i);

/// Records without values, which are made from the index instead of being read from the database.
class IndexedRecords {
 public:
  /// Adds the next key of a range. Returns false if the caller has to read this key's record.
  bool Add(const IndexedKey& key, Revision revision, KeyIndex::LifeOf life);
  bool empty() const { return encoded_.empty(); }
  /// Inserts the records between those that `result` has read. REQUIRES: `result` has a pin
  void MoveInto(RangeResult& result);

 private:
  std::string encoded_;
  std::vector<uint16_t> sizes_;  // for each key; 0 if Add has returned false
};

}  // namespace kvorum::mvcc
