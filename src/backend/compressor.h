#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "backend/dictionaries.h"
#include "backend/zstd_handles.h"

namespace kvorum::backend {

/// Compresses records of Bucket::kKey with the newest dictionary, and makes new dictionaries from what it
/// sees (docs/decisions.md, "Compression"). Each waits for twice as many bytes as the one before, so there
/// are never many, and none has to be removed. Not thread-safe.
class Compressor {
 public:
  /// Smaller records stay as they are.
  static constexpr size_t kLeastBytes = 512;
  static constexpr uint64_t kUsualFirstBytes = 1 << 20;

  /// Borrows `dictionaries`, and adds the first after `first_bytes` of values.
  explicit Compressor(Dictionaries* dictionaries, uint64_t first_bytes = kUsualFirstBytes)
      : dictionaries_(*dictionaries), first_bytes_(first_bytes) {}

  /// What is to be stored for `record`: itself, unless compressing pays. Valid until the next call.
  std::string_view Compress(std::string_view record);

 private:
  /// Empty if it does not fit into `most_bytes`.
  std::string_view CompressField(std::string_view field, size_t most_bytes);
  void Learn(std::string_view field);

  Dictionaries& dictionaries_;
  const uint64_t first_bytes_;
  ZstdHandle<ZSTD_CCtx> context_;      // made when it is first needed
  ZstdHandle<ZSTD_CDict> dictionary_;  // number `dictionary_number_`
  size_t dictionary_number_ = 0;
  std::string frame_;
  std::string stored_;

  // Since the last dictionary.
  size_t failures_ = 0;
  uint64_t seen_bytes_ = 0;
  std::string samples_;
  std::vector<size_t> sample_sizes_;
};

}  // namespace kvorum::backend
