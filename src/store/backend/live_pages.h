#pragma once

#include <lmdb.h>

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/status.h"
#include "store/backend/backend.h"
#include "store/backend/tree_check.h"

namespace kvorum::backend {

/// Checks the pages of an open database, as one read transaction sees them. A scan checks the pages after
/// reading them. A commit checks pages before changing them, because a page that LMDB has split or merged
/// looks intact even if records were lost. Errors: DataLoss. Not thread-safe.
class LivePages {
 public:
  /// Borrows everything. `file` is the used part of LMDB's map.
  LivePages(MDB_txn* txn, std::string_view file, size_t page_bytes, std::string_view path);

  struct alignas(uint64_t) Fingerprint {
    uint32_t transaction = 0;  ///< the low bits of the ID
    uint32_t checksum = 0;
  };
  /// Covers the meta page and the records of the tables. Valid only for the last commit.
  Fingerprint Roots() const;

  /// The pages of the keys from `first` to `last` (empty: to the end).
  absl::Status CheckRange(Bucket bucket, std::string_view first, std::string_view last);

  // For the last commit only.

  /// The pages that every commit changes.
  absl::Status CheckCommon();
  /// The pages that a write of this record changes.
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
