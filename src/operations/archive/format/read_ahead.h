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
#include "operations/archive/target/target.h"

namespace kvorum::archive {

/// Serializes reads of a Target from several threads.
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

/// Yields pieces in order while preparing the next few, each on its own thread, because decompressing a piece
/// takes longer than consuming it.
template <typename Piece>
class ReadAhead {
 public:
  using Make = std::function<absl::StatusOr<Piece>(size_t number)>;

  /// Prepares at most `max_pending` pieces at a time, which bounds memory use on any number of CPUs.
  ReadAhead(size_t count, size_t max_pending, Make make)
      : max_pending_(max_pending), count_(count), make_(std::move(make)) {
    Begin();
  }

  /// Returns nullopt after the last piece.
  absl::StatusOr<std::optional<Piece>> Next() {
    if (pending_.empty()) return std::nullopt;
    std::future<absl::StatusOr<Piece>> next = std::move(pending_.front());
    pending_.pop_front();
    Begin();
    return next.get();
  }

 private:
  void Begin() {
    while (begun_ < count_ && pending_.size() < max_pending_) {
      pending_.push_back(std::async(std::launch::async, make_, begun_++));
    }
  }

  const size_t max_pending_;
  const size_t count_;
  const Make make_;
  size_t begun_ = 0;
  std::deque<std::future<absl::StatusOr<Piece>>> pending_;
};

}  // namespace kvorum::archive
