#include "store/backend/compressor.h"

#include <utility>

#include "base/crc32c.h"

namespace kvorum::backend {
namespace {

/// Saving less than a third is not worth decompressing on each read.
size_t MaxFrameBytes(std::string_view record, std::string_view field) {
  return field.size() - record.size() / 3;
}

}  // namespace

Bytes Compressor::FrameOf(std::string_view record, const compression::FrameCompressor& frames) {
  const std::string_view field = ValueField(record);
  if (field.size() < record.size() / 2 || compression::LooksRandom(field)) return {};
  return frames.Compress(field, MaxFrameBytes(record, field));
}

std::string_view Compressor::Compress(std::string_view record, const compression::CompressedValue* offered) {
  if (record.size() < kLeastBytes) return record;
  const std::string_view field = ValueField(record);
  if (field.size() < record.size() / 2) return record;
  if (offered != nullptr) {
    if (const auto stored = Combine(record, field, offered->frame.view(), offered->dictionary))
      return *stored;
  }
  if (compression::LooksRandom(field)) return record;
  if (!uses_dictionaries_ && !is_pinned_) {
    // The proposer's choice holds, or a member that applies old entries late would outgrow the others.
    const bool had_dictionary = offered != nullptr && offered->dictionary != nullptr;
    Use(had_dictionary ? dictionaries_.newest().dictionary : nullptr);
  } else if (frames_ == nullptr || known_dictionaries_ != dictionaries_.size()) {
    Use(dictionaries_.newest().dictionary);
  }
  const Bytes frame = frames_->Compress(field, MaxFrameBytes(record, field));
  const std::string_view stored =
      frame.is_null() ? record : Combine(record, field, frame.view(), frames_->dictionary()).value_or(record);
  if (!is_pinned_ && uses_dictionaries_) Sample(field, frame.size());
  return stored;
}

void Compressor::SetUsesDictionaries(bool uses) {
  if (std::exchange(uses_dictionaries_, uses) != uses) frames_.reset();
}

void Compressor::Pin(const compression::SharedDictionary& dictionary) {
  is_pinned_ = true;
  Use(dictionary);
}

void Compressor::Use(const compression::SharedDictionary& dictionary) {
  known_dictionaries_ = dictionaries_.size();
  if (frames_ != nullptr && frames_->dictionary() == dictionary) return;
  frames_ = std::make_unique<const compression::FrameCompressor>(dictionary);
  sampler_.Restart();
}

void Compressor::Sample(std::string_view field, size_t frame_bytes) {
  const std::optional<compression::Samples> samples =
      sampler_.Add(field, frame_bytes, dictionaries_.newest().next_epoch);
  if (!samples) return;
  const compression::SharedDictionary chosen =
      compression::ChooseDictionary(*samples, frames_->dictionary(), dictionaries_.all());
  if (dictionaries_.NumberFor(chosen)) Use(chosen);
}

std::optional<std::string_view> Compressor::Combine(std::string_view record, std::string_view field,
                                                    std::string_view frame,
                                                    const compression::SharedDictionary& dictionary) {
  const auto value_at = static_cast<size_t>(field.data() - record.data());
  const std::string summary =
      std::string(record.substr(0, value_at)).append(record.substr(value_at + field.size()));
  return Adopt({.plain_bytes = record.size(),
                .value_at = value_at,
                .summary = summary,
                .frame = frame,
                .plain_crc = Crc32c(0, record)},
               dictionary);
}

std::optional<std::string_view> Compressor::Adopt(CompressedRecord record,
                                                  const compression::SharedDictionary& dictionary) {
  const std::optional<uint8_t> number = dictionaries_.NumberFor(dictionary);
  if (!number) return std::nullopt;
  record.dictionary = *number;
  stored_.clear();
  record.AppendTo(stored_);
  return stored_;
}

}  // namespace kvorum::backend
