#include "node/member/value_compressor.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "store/apply/entry_view.h"

namespace kvorum::member {
namespace {

const std::shared_ptr<const compression::FrameCompressor>& FramesWithoutDictionary() {
  static const auto* const frames =
      new std::shared_ptr(std::make_shared<const compression::FrameCompressor>(nullptr));
  return *frames;
}

}  // namespace

compression::SharedValues ValueCompressor::Compress(std::string_view entry) {
  if (entry.size() < compression::kLeastBytes || entry.size() > compression::kMaxEntryBytes ||
      !backend_.compression().is_enabled())
    return nullptr;
  const bool uses_dictionaries = backend_.compression().uses_dictionaries();
  Frames frames;
  compression::CompressedValues values;
  for (const std::string_view field : apply::ValueFields(entry)) {
    if (field.size() < compression::kLeastBytes || field.front() != compression::kTagInEntry ||
        compression::LooksRandom(field))
      continue;
    if (frames == nullptr) frames = uses_dictionaries ? CurrentFrames() : FramesWithoutDictionary();
    std::string stored(field);
    stored.front() = compression::kTagInRecord;
    // Saving less than a third is not worth decompressing on each read.
    Bytes frame = frames->Compress(stored, field.size() - field.size() / 3);
    if (uses_dictionaries) Sample(stored, frame.size());
    if (frame.is_null()) continue;
    values.push_back({.from_end = static_cast<size_t>(entry.data() + entry.size() - field.data()),
                      .field_bytes = field.size(),
                      .frame = std::move(frame),
                      .dictionary = frames->dictionary()});
  }
  return values.empty() ? nullptr : std::make_shared<const compression::CompressedValues>(std::move(values));
}

ValueCompressor::Frames ValueCompressor::CurrentFrames() {
  const absl::MutexLock lock(&mutex_);
  const backend::NewestDictionary before = std::exchange(stored_, backend_.compression().newest_dictionary());
  // A defragmentation has to rid the member of deleted values, and the samples may contain such values.
  if (frames_ == nullptr || stored_.file != before.file ||
      (stored_.dictionary != before.dictionary && stored_.dictionary != frames_->dictionary())) {
    sampler_.Restart();
    frames_ = std::make_shared<const compression::FrameCompressor>(stored_.dictionary);
  }
  return frames_;
}

void ValueCompressor::Sample(std::string_view field, size_t frame_bytes) {
  absl::ReleasableMutexLock lock(&mutex_);
  if (is_training_) return;
  std::optional<compression::Samples> samples = sampler_.Add(field, frame_bytes, stored_.next_epoch);
  if (!samples) return;
  is_training_ = true;
  Frames current = frames_;
  lock.Release();
  background_.Post(
      [this, current = std::move(current), samples = *std::move(samples)] { Train(samples, current); });
}

void ValueCompressor::Train(const compression::Samples& samples, const Frames& current) {
  std::vector<compression::SharedDictionary> stored;
  for (const auto view = backend_.NewReadView(); auto dictionary = view->dictionary(stored.size() + 1);)
    stored.push_back(std::move(dictionary));
  compression::SharedDictionary chosen =
      compression::ChooseDictionary(samples, current->dictionary(), stored);
  Frames frames = chosen == current->dictionary()
                      ? current
                      : std::make_shared<const compression::FrameCompressor>(std::move(chosen));
  const absl::MutexLock lock(&mutex_);
  is_training_ = false;
  if (frames == current || frames_ != current) return;
  frames_.swap(frames);
  sampler_.Restart();
}

}  // namespace kvorum::member
