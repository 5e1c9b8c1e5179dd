#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/compression/sampler.h"
#include "store/backend/backend.h"

namespace kvorum::backend {

/// The dictionaries of one database file, numbered from 1. None is ever changed or removed, so readers need
/// no lock. Thread-safe, but one thread at a time adds.
class Dictionaries {
 public:
  static constexpr size_t kMaxCount = compression::kMaxDictionaries;

  size_t size() const { return size_.load(std::memory_order_acquire); }
  /// Null for 0, and for a number that is not taken.
  compression::SharedDictionary at(size_t number) const {
    return number == 0 || number > size() ? nullptr : all_[number - 1];
  }
  NewestDictionary newest() const {
    const size_t number = size();
    return {.dictionary = at(number),
            .number = number,
            .file = file_,
            .min_epoch = min_epoch_,
            .next_epoch = next_epoch_};
  }
  std::span<const compression::SharedDictionary> all() const { return {all_.data(), size()}; }
  /// Whether a dictionary was refused because all slots are used. Only a defragmentation frees slots.
  bool has_overflowed() const { return has_overflowed_.load(std::memory_order_relaxed); }

  /// The file has none of the values that a compaction to `epoch` has removed, and must never get them back.
  void SetMinEpoch(uint64_t epoch) { min_epoch_ = next_epoch_ = epoch; }
  /// A record of this revision is being written.
  void OnRevision(uint64_t revision) {
    next_epoch_.store(std::max(revision, min_epoch_.load()), std::memory_order_relaxed);
  }
  /// Returns false if Zstandard rejects `content`. REQUIRES: size() < kMaxCount
  bool Add(std::string_view content);
  /// Returns the number of `dictionary`, which is added if new; nullopt if no slot is free or the epoch is
  /// too low.
  std::optional<uint8_t> NumberFor(const compression::SharedDictionary& dictionary);

  /// Returns the plain record: `stored` itself if uncompressed, else a copy in `buffer`. Errors: DataLoss.
  absl::StatusOr<std::string_view> Decompress(std::string_view stored, std::string& buffer) const;

 private:
  void Append(compression::SharedDictionary dictionary);

  static inline std::atomic<uint64_t> files_{0};

  const uint64_t file_ = ++files_;
  std::array<compression::SharedDictionary, kMaxCount> all_;
  std::atomic<size_t> size_{0};
  std::atomic<uint64_t> min_epoch_{0};
  std::atomic<uint64_t> next_epoch_{0};
  std::atomic<bool> has_overflowed_{false};
};

}  // namespace kvorum::backend
