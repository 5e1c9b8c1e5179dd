#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <future>
#include <optional>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "archive/target/target.h"

namespace kvorum::archive {

/// An archive that several threads read, one at a time.
class SharedTarget {
 public:
  explicit SharedTarget(Target* target) : target_(*target) {}

  absl::StatusOr<std::string> Read(const std::string& name) {
    absl::MutexLock lock(&mutex_);
    return target_.Read(name);
  }

 private:
  absl::Mutex mutex_;
  Target& target_ ABSL_GUARDED_BY(mutex_);
};

/// Pieces in their order, a few of which are made at a time, each by a thread of its own: to unpack takes
/// longer than to use what comes out.
template <typename Piece>
class ReadAhead {
 public:
  using Make = std::function<absl::StatusOr<Piece>(size_t number)>;

  /// `most` at a time bounds the memory, however many processors there are.
  ReadAhead(size_t count, size_t most, Make make) : most_(most), count_(count), make_(std::move(make)) {
    Begin();
  }

  /// Nothing after the last.
  absl::StatusOr<std::optional<Piece>> Next() {
    if (coming_.empty()) return std::nullopt;
    std::future<absl::StatusOr<Piece>> next = std::move(coming_.front());
    coming_.pop_front();
    Begin();
    return next.get();
  }

 private:
  void Begin() {
    while (begun_ < count_ && coming_.size() < most_) {
      coming_.push_back(std::async(std::launch::async, make_, begun_++));
    }
  }

  const size_t most_;
  const size_t count_;
  const Make make_;
  size_t begun_ = 0;
  std::deque<std::future<absl::StatusOr<Piece>>> coming_;
};

}  // namespace kvorum::archive
