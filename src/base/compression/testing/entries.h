#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/compression/compressed_value.h"
#include "base/compression/frame_compressor.h"
#include "base/random.h"
#include "base/wire.h"
#include "fmt/format.h"

namespace kvorum::compression::testing {

/// Text that hardly shrinks, except with a dictionary of the same seed.
inline std::string Text(uint64_t seed, size_t bytes) {
  Random random(seed);
  std::string text;
  while (text.size() < bytes) text += fmt::format("{:x} ", random.Next());
  return text.substr(0, bytes);
}

inline SharedDictionary DictionaryOf(uint64_t seed) { return Dictionary::Of(Text(seed, 4000)); }

struct TestEntry {
  Bytes plain;
  SharedValues values;
};

/// Data with these values in fields of a put, and other bytes around them.
inline TestEntry EntryOf(const std::vector<std::string>& values, const SharedDictionary& dictionary) {
  const FrameCompressor frames(dictionary);
  std::string plain = "head";
  CompressedValues compressed;
  for (const std::string& value : values) {
    std::string field;
    wire::AppendBytes(field, 5, value);
    compressed.push_back({.from_end = plain.size(),
                          .field_bytes = field.size(),
                          .frame = frames.Compress(field, field.size()),
                          .dictionary = dictionary});
    field.front() = kTagInEntry;
    plain += field + "rest";
  }
  for (CompressedValue& value : compressed) value.from_end = plain.size() - value.from_end;
  return {Bytes::Copy(plain), std::make_shared<const CompressedValues>(std::move(compressed))};
}

}  // namespace kvorum::compression::testing
