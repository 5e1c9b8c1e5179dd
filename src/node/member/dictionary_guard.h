#pragma once

#include <atomic>
#include <cstdint>
#include <string>

#include "base/compression/frame_compressor.h"
#include "base/metrics.h"
#include "node/member/ports.h"
#include "store/apply/state.h"

namespace kvorum::member {

/// Turns compression dictionaries off while some user may not read all keys. A dictionary contains samples of
/// all values, so the compressed size of a user's own value would confirm a guess of another value.
///
/// If the live data would then exceed half of the quota, the dictionaries stay in use, because writes might
/// otherwise stop. A gauge reports that state, which is checked again when the quota changes.
class DictionaryGuard {
 public:
  /// Borrows everything. The background executor must stop before the guard is destroyed.
  DictionaryGuard(apply::State* state, const Ports* ports, metrics::Registry* metrics);

  /// Cheap unless the users have changed. On the apply executor.
  void FollowUsers() {
    if (state_.auth().state() != auth_state_) OnUsersChanged();
  }
  /// Thread-safe.
  void Stop() { ++round_; }

 private:
  /// A walk over the live records, on the background executor.
  struct Survey {
    uint64_t round = 0;
    std::string next_key = std::string(1, '\0');
    int64_t stored_bytes = 0;
    int64_t bytes_without_dictionaries = 0;
  };

  void OnUsersChanged();
  void Step(Survey survey);
  absl::Status Measure(Survey& survey) const;
  void Decide(uint64_t round, int64_t quota_bytes, bool keeps_dictionaries);
  void SurveyAgainLater(uint64_t round, int64_t quota_bytes, MonotonicTime latest);

  apply::State& state_;
  const Ports& ports_;
  metrics::Gauge& keeps_dictionaries_;
  const compression::FrameCompressor frames_{nullptr};
  std::atomic<uint64_t> round_{0};  // a survey of an earlier round has no effect
  // Owned by the apply executor.
  uint64_t auth_state_ = 0;
  bool has_restricted_user_ = false;
};

}  // namespace kvorum::member
