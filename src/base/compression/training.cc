#include "base/compression/training.h"

#include <zdict.h>

#include <algorithm>

#include "absl/container/flat_hash_set.h"
#include "base/compression/frame_compressor.h"

namespace kvorum::compression {
namespace {

constexpr size_t kMinTrainedBytes = 16 << 10;
constexpr size_t kMaxTrialBytes = 256 << 10;
/// A stored dictionary also needs a parity page, and the rest of the last page.
constexpr size_t kOverheadBytes = 12 << 10;
constexpr double kWorthChanging = 0.9;

/// The samples that stand for future values.
struct Trial {
  std::string bytes;
  std::vector<size_t> sizes;

  /// Stored bytes per plain byte.
  double Ratio(const SharedDictionary& dictionary) const {
    const FrameCompressor compressor(dictionary);
    std::string_view rest = bytes;
    size_t stored = 0;
    for (const size_t size : sizes) {
      const Bytes frame = compressor.Compress(rest.substr(0, size), size - size / 3);
      stored += frame.is_null() ? size : std::max(frame.size(), size / kMaxUsefulRatio);
      rest.remove_prefix(size);
    }
    return static_cast<double>(stored) / static_cast<double>(bytes.size());
  }
};

/// The eight bytes from each 'e' on. Equal passages have equal fingerprints, wherever they begin.
std::vector<std::string_view> Fingerprints(std::string_view text) {
  std::vector<std::string_view> found;
  for (size_t at = text.find('e'); at != std::string_view::npos; at = text.find('e', at + 1))
    found.push_back(text.substr(at, 8));
  return found;
}

/// Whether `trial` is base64 that hardly repeats `content`. Finding that out by training takes far longer.
bool IsUnrelatedBase64(std::string_view trial, std::string_view content) {
  if (!LooksLikeBase64(trial)) return false;
  const std::vector<std::string_view> offered = Fingerprints(content);
  const absl::flat_hash_set<std::string_view> known(offered.begin(), offered.end());
  const std::vector<std::string_view> wanted = Fingerprints(trial);
  return std::ranges::count_if(wanted, [&](auto fingerprint) { return known.contains(fingerprint); }) <
         std::ssize(wanted) / 50;
}

/// Zstandard takes its entropy codes from the trial. Null if that fails.
SharedDictionary Train(std::string_view content, const Trial& trial, uint64_t epoch) {
  constexpr size_t kTableBytes = 1024;
  std::string trained(content.size() + kTableBytes, '\0');
  const size_t bytes = ZDICT_finalizeDictionary(
      trained.data(), trained.size(), content.data(), content.size(), trial.bytes.data(), trial.sizes.data(),
      static_cast<unsigned>(trial.sizes.size()),
      {.compressionLevel = kLevel, .notificationLevel = 0, .dictID = 0});
  if (ZDICT_isError(bytes) != 0) return nullptr;
  trained.resize(bytes);
  return Dictionary::Of(trained + Dictionary::EpochTrailer(epoch));
}

}  // namespace

SharedDictionary ChooseDictionary(const Samples& samples, const SharedDictionary& current,
                                  std::span<const SharedDictionary> stored) {
  if (samples.values.size() < 2) return current;
  Trial trial;
  size_t left = samples.values.size();
  while (trial.sizes.size() <= samples.values.size() / 8 && trial.bytes.size() < kMaxTrialBytes) {
    trial.bytes += samples.values[--left];
    trial.sizes.push_back(samples.values[left].size());
  }
  std::string content;
  while (left > 0 && content.size() < kMaxTrainedBytes) content += samples.values[--left];

  const auto expected_bytes = static_cast<double>(samples.expected_bytes.value());
  const double min_cost = expected_bytes / kMaxUsefulRatio;
  SharedDictionary best = current;
  double best_cost = kWorthChanging * expected_bytes * trial.Ratio(current);
  const auto consider = [&](const SharedDictionary& dictionary, double own_cost, double advantage) {
    const double cost = advantage * (own_cost + expected_bytes * trial.Ratio(dictionary));
    if (cost < best_cost) {
      best = dictionary;
      best_cost = cost;
    }
    return cost;
  };
  for (const SharedDictionary& dictionary : stored) {
    // A database has room for only a few dictionaries, so a new one must beat these by a tenth, too.
    if (dictionary != current && min_cost < best_cost) consider(dictionary, 0, kWorthChanging);
  }
  if (IsUnrelatedBase64(trial.bytes, content)) return best;
  for (size_t bytes = content.size(); bytes >= std::min(content.size(), kMinTrainedBytes); bytes /= 2) {
    const auto own_cost = static_cast<double>(bytes + kOverheadBytes);
    if (own_cost + min_cost >= best_cost) continue;
    const double cost =
        consider(Train(std::string_view(content).substr(0, bytes), trial, samples.epoch), own_cost, 1);
    // Smaller dictionaries compress no better.
    if (cost - own_cost >= best_cost) break;
  }
  return best;
}

}  // namespace kvorum::compression
