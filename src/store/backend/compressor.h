#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/compression/compressed_value.h"
#include "base/compression/frame_compressor.h"
#include "base/compression/sampler.h"
#include "store/backend/compressed_record.h"
#include "store/backend/dictionaries.h"

namespace kvorum::backend {

/// Makes the compressed records of Bucket::kKey for one file. A value that comes with a frame keeps that
/// frame. Any other value is compressed here, and helps to choose the next dictionary.
/// Results are valid until the next call. Not thread-safe.
class Compressor {
 public:
  /// Smaller records stay as they are.
  static constexpr size_t kLeastBytes = compression::kLeastBytes;

  /// Borrows `dictionaries`, and trains the first after `first_bytes` of values.
  explicit Compressor(Dictionaries* dictionaries,
                      uint64_t first_bytes = compression::kDefaultFirstIntervalBytes)
      : dictionaries_(*dictionaries), sampler_(first_bytes) {}

  /// The compressed value of `record`; null unless compression pays. Thread-safe.
  static Bytes FrameOf(std::string_view record, const compression::FrameCompressor& frames);

  /// Returns the bytes to store: `record` itself, unless compression pays. `offered` is null, or the record's
  /// value in compressed form.
  std::string_view Compress(std::string_view record, const compression::CompressedValue* offered = nullptr);
  /// Returns the bytes to store for a record of another file; nullopt if this file refuses `dictionary`.
  std::optional<std::string_view> Adopt(CompressedRecord record,
                                        const compression::SharedDictionary& dictionary);
  /// Compresses with `dictionary`, without sampling, until Unpin.
  void Pin(const compression::SharedDictionary& dictionary);
  void Unpin() { is_pinned_ = false; }
  /// See RecordCompression::uses_dictionaries.
  void SetUsesDictionaries(bool uses);

 private:
  void Use(const compression::SharedDictionary& dictionary);
  void Sample(std::string_view field, size_t frame_bytes);
  std::optional<std::string_view> Combine(std::string_view record, std::string_view field,
                                          std::string_view frame,
                                          const compression::SharedDictionary& dictionary);

  Dictionaries& dictionaries_;
  compression::Sampler sampler_;
  std::unique_ptr<const compression::FrameCompressor> frames_;  // created on first use
  size_t known_dictionaries_ = 0;                               // when `frames_` was chosen
  bool is_pinned_ = false;
  bool uses_dictionaries_ = true;
  std::string stored_;
};

}  // namespace kvorum::backend
