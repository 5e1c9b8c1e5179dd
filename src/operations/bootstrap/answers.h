#pragma once

#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "operations/bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

/// Collects the responses to a request that was sent to several peers. Thread-safe.
template <typename T>
class Answers {
 public:
  /// `options` must outlive every call of All and OneGood.
  Answers(size_t count, const Options& options) : options_(options), answers_(count) {}

  member::PeerCalls::Done<T> Taker(size_t i, const std::shared_ptr<Answers>& self) {
    return [self, i](absl::StatusOr<T> answer) {
      absl::MutexLock lock(&self->mutex_);
      self->answers_[i] = std::move(answer);
      ++self->received_;
      self->has_success_ = self->has_success_ || self->answers_[i]->ok();
    };
  }
  /// Waits for all responses.
  std::vector<absl::StatusOr<T>> All() { return Await(&Answers::HasAll); }
  /// Waits for the first successful response, or until all requests have failed.
  std::vector<absl::StatusOr<T>> OneGood() { return Await(&Answers::HasSuccessOrAll); }

 private:
  std::vector<absl::StatusOr<T>> Await(bool (Answers::*condition)() const) {
    const absl::Condition holds(this, condition);
    if (options_.wait) {
      options_.wait([&] {
        absl::MutexLock lock(&mutex_);
        return holds.Eval();
      });
    }
    absl::MutexLock lock(&mutex_);
    if (!options_.wait) mutex_.Await(holds);
    return Collect();
  }
  bool HasAll() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return received_ == answers_.size(); }
  bool HasSuccessOrAll() const ABSL_SHARED_LOCKS_REQUIRED(mutex_) { return has_success_ || HasAll(); }
  std::vector<absl::StatusOr<T>> Collect() ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    std::vector<absl::StatusOr<T>> out;
    for (const auto& answer : answers_)
      out.push_back(answer.value_or(absl::UnavailableError("no response yet")));
    return out;
  }

  const Options& options_;
  absl::Mutex mutex_;
  std::vector<std::optional<absl::StatusOr<T>>> answers_ ABSL_GUARDED_BY(mutex_);
  size_t received_ ABSL_GUARDED_BY(mutex_) = 0;
  bool has_success_ ABSL_GUARDED_BY(mutex_) = false;
};

/// Sends one request to each of `addresses` in parallel. `call` is a method of member::PeerCalls. The
/// default `timeout` is Options::ask_timeout.
template <typename T, typename Call>
std::shared_ptr<Answers<T>> CallEach(const Options& options,
                                     const std::vector<std::vector<std::string>>& addresses, Call call,
                                     std::optional<std::chrono::nanoseconds> timeout = std::nullopt) {
  auto answers = std::make_shared<Answers<T>>(addresses.size(), options);
  const MonotonicTime deadline = options.wal.clock->Now() + timeout.value_or(options.ask_timeout);
  for (size_t i = 0; i < addresses.size(); ++i)
    (options.calls->*call)(addresses[i], deadline, answers->Taker(i, answers));
  return answers;
}

}  // namespace kvorum::bootstrap
