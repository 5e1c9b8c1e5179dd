#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "archive/format/codec.h"
#include "base/env.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/metrics.h"
#include "member/ports.h"
#include "proto/archive.pb.h"

namespace kvorum::archive {

inline constexpr std::chrono::seconds kTurnInterval(1);
/// How often the head is written and read while entries come.
inline constexpr std::chrono::seconds kHeadInterval(5);
inline constexpr std::chrono::seconds kLongestTick(30);

inline int64_t Milliseconds(std::chrono::nanoseconds time) { return time / std::chrono::milliseconds(1); }

/// In milliseconds. A timeline whose head is older has no writer with this tick.
inline int64_t SilenceOf(std::chrono::nanoseconds tick) { return Milliseconds(4 * tick + kHeadInterval); }
/// The same for the timeline of another cluster, which may have other flags.
inline int64_t SilenceOf(const kvorumpb::TimelineHead& head) {
  return head.silent_ms() != 0 ? head.silent_ms() : SilenceOf(kLongestTick);
}

struct ArchiverOptions {
  ClusterId cluster;
  std::string origin;  ///< the point that this member was restored to, if any
  std::string wal_dir;
  size_t keep_segments = 5;                                         ///< of the log, at least (0: all)
  std::chrono::nanoseconds base_interval = std::chrono::hours(24);  ///< between base copies
  std::chrono::nanoseconds keep{0};                                 ///< how far one can go back; 0: for ever
  uint64_t keep_bytes = 0;                                          ///< the oldest goes beyond; 0: no limit
  Codec codec = Codec::kDeflate;

  // Borrowed.
  Executor* executor = nullptr;  ///< everything runs there, and waits for the target
  const Clock* clock = nullptr;
  Env* env = nullptr;
  Logger* logger = nullptr;
  metrics::Registry* metrics = nullptr;

  std::function<uint64_t()> free_bytes;  ///< of the log's disk; null: there is always room
  std::function<bool()> is_leader;
  std::function<bool()> is_alone;
  /// Tells an index that nothing lies beyond which was acknowledged before the call, or 0; on any thread.
  std::function<void(absl::AnyInvocable<void(uint64_t)>)> confirm;
  /// Gives a copy of the state of now, on any thread.
  std::function<void(absl::AnyInvocable<void(member::StateCopy)>)> copy_state;

  /// How often an idle archive is looked after.
  std::chrono::nanoseconds tick() const {
    return std::clamp<std::chrono::nanoseconds>(base_interval / 100, kTurnInterval, kLongestTick);
  }
  int64_t silent_ms() const { return SilenceOf(tick()); }
  int64_t now_ms() const { return Milliseconds(clock->WallNow().time_since_epoch()); }
};

}  // namespace kvorum::archive
