#include "store/backend/dictionary_plan.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <utility>

#include "base/compression/frame_compressor.h"
#include "base/compression/sampler.h"
#include "base/status.h"
#include "store/backend/backend_format.h"

namespace kvorum::backend {
namespace {

constexpr size_t kPlanStepBytes = 4 << 20;
constexpr size_t kMaxPlanSampleBytes = 24 << 20;
/// Choosing a section's dictionary takes about as long as compressing a third of this.
constexpr size_t kMinSectionBytes = 8 << 20;
/// Leaves room for later workloads.
constexpr size_t kMaxSections = compression::kMaxDictionaries / 2;
/// A source with more dictionaries gets only new ones, which frees the slots.
constexpr size_t kMaxKeptDictionaries = compression::kMaxDictionaries / 4;

}  // namespace

absl::StatusOr<bool> DictionaryPlanner::Step(ReadView& source) {
  if (last_key_.empty()) {
    KVORUM_ASSIGN_OR_RETURN(const auto compacted, source.Get(Bucket::kMeta, kCompactedKey));
    epoch_ = LeadingRevision(compacted.value_or(""));
    if (compresses_ && may_keep_frames_ && source.dictionary(kMaxKeptDictionaries + 1) == nullptr)
      kept_.min_epoch = epoch_;
  }
  if (!compresses_) return false;
  size_t read = 0;
  std::string buffer;
  absl::Status status;
  const auto visit = [&](std::string_view key, std::string_view stored) {
    last_key_ = key;
    read += key.size() + stored.size();
    const CompressedRecord compressed = CompressedRecord::Parse(stored).value_or(CompressedRecord());
    const bool is_covered = covers_all_ || compressed.dictionary != 0;
    if (is_covered) last_covered_key_ = key;
    if (is_covered && !kept_.Includes(compressed, source.dictionary(compressed.dictionary)) &&
        source.PlainSize(stored) >= compression::kLeastBytes && random_.OneIn(1, one_in_)) {
      const absl::StatusOr<std::string_view> record = source.Decompress(Bucket::kKey, key, stored, buffer);
      record.ok() ? Add(key, *record) : status.Update(record.status());
    }
    return status.ok() && read < kPlanStepBytes;
  };
  KVORUM_RETURN_IF_ERROR(source.ScanStored(Bucket::kKey, last_key_ + '\0', visit));
  KVORUM_RETURN_IF_ERROR(status);
  return read >= kPlanStepBytes;
}

void DictionaryPlanner::Add(std::string_view key, std::string_view record) {
  const std::string_view field = ValueField(record);
  if (field.size() < record.size() / 2 || compression::LooksRandom(field)) return;
  samples_.push_back({std::string(key), std::string(field.substr(0, compression::kMaxSampleBytes))});
  if ((sampled_bytes_ += samples_.back().value.size()) < kMaxPlanSampleBytes) return;
  one_in_ *= 2;
  std::erase_if(samples_, [this](const Sample&) { return random_.OneIn(1, 2); });
  sampled_bytes_ = 0;
  for (const Sample& sample : samples_) sampled_bytes_ += sample.value.size();
}

compression::SharedDictionary DictionaryPlanner::Choose(size_t begin, size_t end,
                                                        const compression::SharedDictionary& current,
                                                        const compression::SharedDictionary& common) {
  std::vector<size_t> order(end - begin);
  std::iota(order.begin(), order.end(), begin);
  compression::Samples shuffled{.epoch = epoch_};
  size_t bytes = 0;
  for (size_t i = 0; i < order.size(); ++i) {
    std::swap(order[i], order[i + random_.Below(order.size() - i)]);
    const std::string& value = samples_[order[i]].value;
    if ((bytes += value.size()) <= 2 * compression::kMaxTrainedBytes) shuffled.values.push_back(value);
  }
  shuffled.expected_bytes = PlainBytes(static_cast<int64_t>(bytes * one_in_));
  return compression::ChooseDictionary(shuffled, current, {&common, 1});
}

DictionaryPlan DictionaryPlanner::Finish() {
  DictionaryPlan plan{.min_epoch = epoch_, .kept = kept_};
  if (samples_.empty()) return plan;
  const compression::SharedDictionary common = Choose(0, samples_.size(), nullptr, nullptr);
  const size_t count = std::clamp<size_t>(sampled_bytes_ * one_in_ / kMinSectionBytes, 1, kMaxSections);
  compression::SharedDictionary chosen = common;
  size_t bytes = 0;
  for (size_t begin = 0, end = 0; end < samples_.size(); begin = end) {
    while (end < samples_.size() && bytes * count < sampled_bytes_ * (plan.sections.size() + 1))
      bytes += samples_[end++].value.size();
    if (count > 1) chosen = Choose(begin, end, chosen, common);
    plan.sections.push_back({.last_key = samples_[end - 1].key, .dictionary = chosen});
  }
  plan.sections.back().last_key = last_covered_key_;
  return plan;
}

}  // namespace kvorum::backend
