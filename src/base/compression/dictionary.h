#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "base/compression/zstd_handles.h"

namespace kvorum::compression {

class Dictionary;
/// Null stands for no dictionary. Shared by entries, files and streams.
using SharedDictionary = std::shared_ptr<const Dictionary>;

/// An immutable Zstandard dictionary. A process has at most one object for each content, so two dictionaries
/// are equal if their pointers are. Thread-safe.
class Dictionary {
 public:
  static constexpr size_t kMaxBytes = 2 << 20;

  /// Null if `content` is empty, too large, or malformed.
  static SharedDictionary Of(std::string_view content);

  std::string_view content() const { return content_; }
  /// A dictionary contains verbatim values. A compaction up to this revision removes none of those values
  /// from the store. 0 for the dictionaries of releases up to 0.4.
  uint64_t epoch() const;
  /// The suffix that records an epoch in a dictionary's content.
  static std::string EpochTrailer(uint64_t epoch);

 private:
  friend bool Decompress(const Dictionary* dictionary, std::string_view frame, std::span<char> out);

  explicit Dictionary(std::string_view content);

  const std::string content_;
  const ZstdHandle<ZSTD_DDict> prepared_;
};

/// Returns whether `frame` is valid, and fills `out` exactly. `dictionary` may be null.
bool Decompress(const Dictionary* dictionary, std::string_view frame, std::span<char> out);

}  // namespace kvorum::compression
