#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "store/backend/backend.h"

namespace kvorum::backend {

/// Sums over the records of a file's named tables (docs/internals/formats.md, "Database directory").
struct RecordTotals {
  int64_t key_bytes = 0;    ///< what the quota counts in Bucket::kKey
  int64_t other_bytes = 0;  ///< the same in all other buckets
  /// The leaf pages that the records would need if each were packed among records of the same size.
  int64_t packed_leaf_bytes = 0;
  /// How much more than that the last copy needed, because records of mixed sizes can pack worse.
  int64_t packing_loss_bytes = 0;

  /// Negative if a record was removed more often than added.
  int64_t Least() const { return std::min({key_bytes, other_bytes, packed_leaf_bytes}); }

  /// `stored_bytes` is the size of the value with its checksum.
  void Add(Bucket bucket, size_t key_size, size_t stored_bytes, size_t page_bytes);
  void Remove(Bucket bucket, size_t key_size, size_t stored_bytes, size_t page_bytes);

  std::string Encode(uint64_t transaction) const;
  /// Returns nullopt if `encoded` is malformed, or belongs to another transaction.
  static std::optional<RecordTotals> Decode(std::string_view encoded, uint64_t transaction);
};

}  // namespace kvorum::backend
