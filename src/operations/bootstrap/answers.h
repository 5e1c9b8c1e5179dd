#pragma once

#include <algorithm>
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
  /// `options` must outlive every call of All and Until.
  Answers(size_t count, const Options& options) : options_(options), answers_(count) {}

  member::PeerCalls::Done<T> Taker(size_t i, const std::shared_ptr<Answers>& self) {
    return [self, i](absl::StatusOr<T> answer) {
      absl::MutexLock lock(&self->mutex_);
      self->answers_[i] = std::move(answer);
    };
  }
  /// Waits for all responses.
  std::vector<absl::StatusOr<T>> All() {
    return Until([](const T&) { return false; });
  }
  /// Once one response `suffices`, waits only for those positions that are `needed`.
  std::vector<absl::StatusOr<T>> Until(
      absl::FunctionRef<bool(const T&)> suffices,
      absl::FunctionRef<bool(size_t)> needed = [](size_t) { return false; }) {
    const auto is_done = [&]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
      const bool has_enough =
          std::ranges::any_of(answers_, [&](const auto& one) { return one && one->ok() && suffices(**one); });
      for (size_t i = 0; i < answers_.size(); ++i) {
        if (!answers_[i] && (!has_enough || needed(i))) return false;
      }
      return true;
    };
    if (options_.wait) {
      options_.wait([&] {
        const absl::MutexLock lock(&mutex_);
        return is_done();
      });
    }
    const absl::MutexLock lock(&mutex_);
    if (!options_.wait) mutex_.Await(absl::Condition(&is_done));
    std::vector<absl::StatusOr<T>> out;
    for (const auto& answer : answers_)
      out.push_back(answer.value_or(absl::UnavailableError("no response yet")));
    return out;
  }

 private:
  const Options& options_;
  absl::Mutex mutex_;
  std::vector<std::optional<absl::StatusOr<T>>> answers_ ABSL_GUARDED_BY(mutex_);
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
