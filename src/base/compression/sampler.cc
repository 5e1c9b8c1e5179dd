#include "base/compression/sampler.h"

#include <algorithm>
#include <utility>

namespace kvorum::compression {
namespace {

constexpr uint64_t kBytesPerSampledByte = 8;
constexpr size_t kMaxDoublings = 8;
/// After this many doublings, an interval gives enough samples for the largest dictionary.
constexpr size_t kDoublingsToFullSize = 3;
/// A dictionary must pay for itself within this many intervals.
constexpr int64_t kIntervalsToPay = 8;
constexpr double kFallenRatio = 1.5;

}  // namespace

void Sampler::Restart() {
  doublings_ = std::min(doublings_, kDoublingsToFullSize);
  interval_ = {};
  block_ = {};
  usual_ratio_ = 0;
}

bool Sampler::HasRatioFallen(size_t plain_bytes, size_t stored_bytes) {
  block_.plain_bytes += plain_bytes;
  block_.stored_bytes += stored_bytes;
  if (block_.plain_bytes < first_bytes_) return false;
  const double ratio = static_cast<double>(block_.stored_bytes) / static_cast<double>(block_.plain_bytes);
  block_ = {};
  interval_.worst_ratio = std::max(interval_.worst_ratio, ratio);
  const bool has_fallen = usual_ratio_ > 0 && ratio > kFallenRatio * usual_ratio_;
  if (has_fallen || usual_ratio_ == 0) usual_ratio_ = ratio;
  return has_fallen;
}

std::optional<Samples> Sampler::Add(std::string_view value, size_t frame_bytes, uint64_t epoch) {
  const size_t min_bytes = value.size() / kMaxUsefulRatio;
  if (HasRatioFallen(value.size(), frame_bytes == 0 ? value.size() : std::max(frame_bytes, min_bytes))) {
    doublings_ = 0;
    interval_ = {};
  }
  const std::string_view sample = value.substr(0, kMaxSampleBytes);
  const uint64_t due_bytes = first_bytes_ << doublings_;
  Samples& samples = interval_.samples;
  if (samples.values.empty()) samples.epoch = epoch;
  if (random_.OneIn(1, std::max(kBytesPerSampledByte, due_bytes / kMaxTrainedBytes)))
    samples.values.emplace_back(sample);
  if ((interval_.seen_bytes += sample.size()) < due_bytes) return std::nullopt;
  // A workload that alternates between good and bad blocks must not start the intervals over each time.
  if (doublings_ >= kDoublingsToFullSize) usual_ratio_ = interval_.worst_ratio;
  doublings_ = std::min(doublings_ + 1, kMaxDoublings);
  samples.expected_bytes = PlainBytes(kIntervalsToPay * static_cast<int64_t>(due_bytes));
  return std::exchange(interval_, {}).samples;
}

}  // namespace kvorum::compression
