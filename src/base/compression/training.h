#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "base/byte_sizes.h"
#include "base/compression/dictionary.h"

namespace kvorum::compression {

/// Only this much of a value is sampled.
inline constexpr size_t kMaxSampleBytes = 32 << 10;
/// With half as much, Kubernetes' objects are a quarter larger, and take longer to compress.
inline constexpr size_t kMaxTrainedBytes = 1 << 20;
/// The database pads a value that shrinks more, so no dictionary could help.
inline constexpr size_t kMaxUsefulRatio = 32;

struct Samples {
  std::vector<std::string> values{};  ///< the last ones are held back, to try the dictionaries on
  PlainBytes expected_bytes{};        ///< how much of such values the dictionary will compress
  uint64_t epoch = 0;                 ///< see Dictionary::epoch
};

/// The dictionary that stores such values in the least space: `current`, one of `stored`, or a new one, whose
/// own size then counts. A new dictionary has to save a tenth. Takes tens of milliseconds.
SharedDictionary ChooseDictionary(const Samples& samples, const SharedDictionary& current,
                                  std::span<const SharedDictionary> stored = {});

}  // namespace kvorum::compression
