#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "backend/zstd_handles.h"

namespace kvorum::backend {

/// The dictionaries of one database file, numbered from 1. None is ever changed or removed, so readers need
/// no lock. Thread-safe, but one thread at a time adds.
class Dictionaries {
 public:
  static constexpr size_t kMost = 32;

  size_t size() const { return size_.load(std::memory_order_acquire); }
  /// False if Zstandard does not take it. REQUIRES: size() < kMost
  bool Add(std::string content);
  /// For the thread that adds.
  std::string_view newest() const { return newest_; }

  /// The record that `stored` stands for: itself if it is not compressed, else in `buffer`. Errors: DataLoss.
  absl::StatusOr<std::string_view> Decompress(std::string_view stored, std::string& buffer) const;

 private:
  std::array<ZstdHandle<ZSTD_DDict>, kMost> all_;
  std::string newest_;
  std::atomic<size_t> size_{0};
};

}  // namespace kvorum::backend
