#pragma once

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "base/dynamic_limit.h"
#include "base/env.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/metrics.h"
#include "node/member/ports.h"
#include "operations/archive/format/codec.h"
#include "proto/archive.pb.h"
#include "store/cluster/cluster.h"
#include "store/identity/history_id.h"

namespace kvorum::archive {

inline constexpr std::chrono::seconds kTurnInterval(1);
/// How often the head is written and read while new entries arrive.
inline constexpr std::chrono::seconds kHeadInterval(5);
inline constexpr std::chrono::seconds kMaxTick(30);
/// The default retention that a new archive records.
inline constexpr std::chrono::days kDefaultKeep(30);

inline int64_t Milliseconds(std::chrono::nanoseconds time) { return time / std::chrono::milliseconds(1); }

/// Returns the age, in milliseconds, beyond which a head shows that no writer with this `tick` is active.
inline int64_t InactivityTimeoutMs(std::chrono::nanoseconds tick) {
  return Milliseconds(4 * tick + kHeadInterval);
}
/// Like the overload above, for a timeline of another cluster, whose flags may differ.
inline int64_t InactivityTimeoutMs(const kvorumpb::TimelineHead& head) {
  return head.silent_ms() != 0 ? head.silent_ms() : InactivityTimeoutMs(kMaxTick);
}

struct ArchiverOptions {
  ClusterId cluster;
  MemberId member;
  bool may_lead = true;  ///< false for a replica, which need not be able to write
  std::string place;     ///< the archive's location, for messages
  std::string origin;    ///< the point that this member was restored to, if any
  std::string wal_dir;
  size_t keep_segments = 5;                       ///< minimum WAL segments; 0: all
  DynamicLimit waiting_bytes = size_t{32} << 20;  ///< entries in memory; older ones are read from the WAL
  std::chrono::nanoseconds base_interval = std::chrono::hours(24);  ///< between base backups
  /// The retention period; 0: forever; absent: the default that the archive has recorded.
  std::optional<std::chrono::nanoseconds> keep;
  uint64_t keep_bytes = 0;       ///< size limit; 0: none
  int64_t abandon_revision = 0;  ///< see kvorumpb::TimelineHead::undecided
  std::function<identity::HistoryId()> history = [] { return identity::HistoryId(); };
  std::function<Codec()> codec = [] { return Codec::kDeflate; };

  // Borrowed.
  Executor* executor = nullptr;  ///< runs all work, and may block on the target
  const Clock* clock = nullptr;
  Env* env = nullptr;
  Logger* logger = nullptr;
  metrics::Registry* metrics = nullptr;

  std::function<uint64_t()> free_bytes;  ///< what the WAL may use of its disk; null means unlimited
  std::function<bool()> is_leader;
  std::function<bool()> is_alone;
  /// Whether the cluster has recorded an archive at this location.
  std::function<bool()> expects_archive;
  /// Records the archive in the cluster, unless already recorded. Does not block.
  std::function<void()> remember_archive;
  /// Reports, on any thread, an index that covers every write acknowledged before the call, or 0 on failure.
  std::function<void(absl::AnyInvocable<void(uint64_t)>)> confirm;
  /// Delivers a copy of the current state, on any thread.
  std::function<void(absl::AnyInvocable<void(member::StateCopy)>)> copy_state;

  /// The interval of upkeep on an idle archive.
  std::chrono::nanoseconds tick() const {
    return std::clamp<std::chrono::nanoseconds>(base_interval / 100, kTurnInterval, kMaxTick);
  }
  int64_t silent_ms() const { return InactivityTimeoutMs(tick()); }
  int64_t now_ms() const { return Milliseconds(clock->WallNow().time_since_epoch()); }
};

}  // namespace kvorum::archive
