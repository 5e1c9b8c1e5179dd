#pragma once

#include <optional>

#include "base/byte_sizes.h"

namespace kvorum::backend {

/// The inputs when a database is opened, defragmented, imported or restored, in order of precedence.
struct CompressionChoice {
  std::optional<bool> requested{};  ///< by --compression of a tool or a restore
  std::optional<bool> setting{};    ///< see settings::CompressionOf
  bool was_compressed = false;      ///< the source has compressed records, or the member has --compression
  // For a restore. A snapshot file is plain, and may have fitted into the quota only with compression.
  PlainBytes source_bytes{};
  StoredBytes quota{};  ///< not positive: unknown or unlimited
};

/// Whether the database compresses new records.
constexpr bool ShouldCompress(const CompressionChoice& choice) {
  const bool exceeds_quota =
      choice.quota > StoredBytes(0) && IfUncompressed(choice.source_bytes) >= choice.quota;
  return choice.requested.value_or(choice.setting.value_or(choice.was_compressed || exceeds_quota));
}

}  // namespace kvorum::backend
