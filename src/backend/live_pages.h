#pragma once

#include <lmdb.h>

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "backend/backend.h"
#include "backend/tree_check.h"

namespace kvorum::backend {

/// Checks the pages of an open database, as one read transaction sees them. A scan does so for the pages that
/// it has passed. A commit does for those that it will change, because a page that LMDB has split or merged
/// looks sound, whatever it has lost. Errors: DataLoss. Not thread-safe.
class LivePages {
 public:
  /// Borrows everything. `file` is the used part of LMDB's map.
  LivePages(MDB_txn* txn, std::string_view file, size_t page_bytes, std::string_view path);

  struct alignas(uint64_t) Fingerprint {
    uint32_t transaction = 0;  ///< its low bits
    uint32_t checksum = 0;
  };
  /// Of the meta page and the records of the tables. Means something for the last commit only.
  Fingerprint Roots() const;

  /// The pages of the keys from `first` to `last` (empty: to the end).
  absl::Status CheckRange(Bucket bucket, std::string_view first, std::string_view last);

  // For the last commit only.

  /// The pages that every commit changes.
  absl::Status CheckCommon();
  /// Those that a change of this record does.
  absl::Status CheckChange(Bucket bucket, std::string_view key);

 private:
  std::string_view MetaBytes() const;
  lmdb::MetaPage Meta() const { return lmdb::Load<lmdb::MetaPage>(MetaBytes()).value_or(lmdb::MetaPage{}); }

  MDB_txn* const txn_;
  const std::string_view file_;
  const size_t page_bytes_;
  TreeCheck trees_;
  std::array<std::optional<lmdb::Tree>, kBucketCount> tables_;
};

}  // namespace kvorum::backend
