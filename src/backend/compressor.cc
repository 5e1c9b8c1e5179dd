#include "backend/compressor.h"

#include <zdict.h>

#include <algorithm>
#include <numeric>
#include <span>
#include <utility>

#include "backend/backend_format.h"
#include "backend/compressed_record.h"
#include "base/check.h"
#include "base/wire.h"

namespace kvorum::backend {
namespace {

constexpr int kLevel = 3;
/// With half as much, Kubernetes' objects are a quarter larger, and take longer to compress.
constexpr size_t kMaxDictionaryBytes = 1 << 20;
/// A dictionary takes at most this part of the values that it was made from.
constexpr uint64_t kBytesPerSampledByte = 8;
/// Each doubles the wait for the next attempt.
constexpr size_t kMostFailures = 6;
constexpr size_t kMaxSampleBytes = 32 << 10;

/// With its tag and length. Empty if the record has none.
std::string_view ValueField(std::string_view record) {
  wire::Reader reader(record);
  std::string_view rest = record;
  for (wire::Field field; reader.Next(&field); rest = reader.rest()) {
    if (field.number == kValueField) return rest.substr(0, rest.size() - reader.rest().size());
  }
  return {};
}

/// Most of the samples as they are. The rest stand for values to come, from which Zstandard takes its codes.
/// Empty if these do not shrink with it.
std::string MakeDictionary(std::string_view samples, std::span<const size_t> sizes) {
  constexpr size_t kTableBytes = 1024;
  const std::span<const size_t> rest = sizes.last(sizes.size() / 8 + 1);
  const size_t content_bytes = samples.size() - std::accumulate(rest.begin(), rest.end(), size_t{0});
  if (content_bytes == 0) return "";
  std::string dictionary(content_bytes + kTableBytes, '\0');
  const size_t bytes = ZDICT_finalizeDictionary(
      dictionary.data(), dictionary.size(), samples.data(), content_bytes, samples.data() + content_bytes,
      rest.data(), static_cast<unsigned>(rest.size()),
      {.compressionLevel = kLevel, .notificationLevel = 0, .dictID = 0});
  if (ZDICT_isError(bytes) != 0) return "";
  dictionary.resize(bytes);
  const std::string_view trial = samples.substr(content_bytes);
  std::string half(trial.size() / 2, '\0');
  const size_t shrunk =
      ZSTD_compress_usingDict(ZstdHandle<ZSTD_CCtx>(ZSTD_createCCtx()).get(), half.data(), half.size(),
                              trial.data(), trial.size(), dictionary.data(), dictionary.size(), kLevel);
  return ZSTD_isError(shrunk) != 0 ? "" : dictionary;
}

}  // namespace

std::string_view Compressor::Compress(std::string_view record) {
  if (record.size() < kLeastBytes) return record;
  const std::string_view field = ValueField(record);
  if (field.size() < record.size() / 2 || LooksRandom(field)) return record;
  // Less than a third would not be worth the time that each read takes for it.
  const std::string_view frame = CompressField(field, field.size() - record.size() / 3);
  const size_t dictionary = dictionary_number_;
  // No dictionary could help a value that is padded.
  if (frame.empty() || frame.size() * CompressedRecord::kMaxRatio > field.size()) Learn(field);
  if (frame.empty()) return record;

  const auto value_at = static_cast<size_t>(field.data() - record.data());
  const std::string summary =
      std::string(record.substr(0, value_at)).append(record.substr(value_at + field.size()));
  stored_.clear();
  CompressedRecord{.plain_bytes = record.size(),
                   .value_at = value_at,
                   .summary = summary,
                   .dictionary = static_cast<uint8_t>(dictionary),
                   .frame = frame}
      .AppendTo(stored_);
  return stored_;
}

std::string_view Compressor::CompressField(std::string_view field, size_t most_bytes) {
  if (context_ == nullptr) {
    context_.reset(ZSTD_createCCtx());
    KVORUM_CHECK(context_ != nullptr, "out of memory");
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, kLevel);
    // The record tells both.
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_contentSizeFlag, 0);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_dictIDFlag, 0);
  }
  if (dictionary_number_ != dictionaries_.size()) {
    dictionary_number_ = dictionaries_.size();
    const std::string_view content = dictionaries_.newest();
    dictionary_.reset(ZSTD_createCDict(content.data(), content.size(), kLevel));
    KVORUM_CHECK(dictionary_ != nullptr, "out of memory");
  }
  // After a frame that did not fit, the context is in the middle of it.
  ZSTD_CCtx_reset(context_.get(), ZSTD_reset_session_only);
  ZSTD_CCtx_refCDict(context_.get(), dictionary_.get());
  frame_.resize(std::max(frame_.size(), most_bytes));
  const size_t bytes = ZSTD_compress2(context_.get(), frame_.data(), most_bytes, field.data(), field.size());
  return ZSTD_isError(bytes) != 0 ? std::string_view() : std::string_view(frame_).substr(0, bytes);
}

void Compressor::Learn(std::string_view field) {
  if (dictionaries_.size() == Dictionaries::kMost) return;
  const uint64_t due_bytes = first_bytes_ << (dictionaries_.size() + failures_);
  const uint64_t wanted_bytes = std::min<uint64_t>(kMaxDictionaryBytes, due_bytes / kBytesPerSampledByte);
  seen_bytes_ += field.size();
  // Spread evenly over the stretch.
  if (samples_.size() <= seen_bytes_ / (due_bytes / wanted_bytes)) {
    sample_sizes_.push_back(std::min(field.size(), kMaxSampleBytes));
    samples_.append(field.substr(0, kMaxSampleBytes));
  }
  if (seen_bytes_ < due_bytes) return;

  seen_bytes_ = 0;
  std::string dictionary = MakeDictionary(std::exchange(samples_, {}), std::exchange(sample_sizes_, {}));
  const bool is_added = !dictionary.empty() && dictionaries_.Add(std::move(dictionary));
  failures_ = is_added ? 0 : std::min(failures_ + 1, kMostFailures);
}

}  // namespace kvorum::backend
