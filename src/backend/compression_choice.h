#pragma once

#include <optional>

#include "base/byte_sizes.h"

namespace kvorum::backend {

/// What is known when a database is opened, defragmented, imported or restored. Strongest first.
struct CompressionChoice {
  std::optional<bool> requested{};  ///< by --compression of a tool or a restore
  std::optional<bool> setting{};    ///< see settings::CompressionOf
  bool was_compressed = false;      ///< the source has compressed records, or the member has --compression
  // Of a restore. A snapshot file is plain, and may have fitted into the quota only with compression.
  PlainBytes source_bytes{};
  StoredBytes quota{};  ///< not positive: unknown or unlimited
};

/// Whether the database compresses the records that are written to it.
constexpr bool ShouldCompress(const CompressionChoice& choice) {
  const bool needs_it = choice.quota > StoredBytes(0) && IfUncompressed(choice.source_bytes) >= choice.quota;
  return choice.requested.value_or(choice.setting.value_or(choice.was_compressed || needs_it));
}

}  // namespace kvorum::backend
