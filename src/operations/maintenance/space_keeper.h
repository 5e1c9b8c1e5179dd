#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/metrics.h"
#include "operations/maintenance/actions.h"
#include "operations/maintenance/scheduler.h"
#include "operations/maintenance/space_policy.h"

namespace kvorum::maintenance {

/// Executes the decisions of space_policy.h. Measuring, compacting and defragmenting are all slow, so they
/// run concurrently. All methods run on the executor.
class SpaceKeeper {
 public:
  /// All borrowed.
  struct Ports {
    member::Member* member = nullptr;
    Actions* actions = nullptr;
    Scheduler* scheduler = nullptr;
    member::PeerCalls* calls = nullptr;
    Executor* executor = nullptr;
    Logger* logger = nullptr;
    metrics::Registry* metrics = nullptr;              ///< may be null
    std::function<void(int64_t revision)> on_compact;  ///< before each compaction; may be null
    std::function<void(absl::Status)> on_fatal =
        nullptr;  ///< gets OutOfRange, and stops the member; may be null
  };
  explicit SpaceKeeper(const Ports& ports);

  /// Call this on every member, several times a second.
  void Tick(const health::ClusterHealth& health);
  /// Makes the member enforce the quota in force. Tick does this, too.
  void FollowSettings(const health::ClusterHealth& health);

 private:
  bool IsFree(Lane lane) const { return ports_.scheduler->IsFree(lane); }
  /// Starts a task in `lane`, and logs a nonempty `activity`. Call the returned function, from any thread, to
  /// end the task: the lane then pauses for `pause_factor` times the task's duration, and `then` runs on the
  /// executor.
  Actions::Done Begin(Lane lane, std::string activity, int pause_factor, Actions::Done then);
  void Announce(Lane lane, std::string activity);

  /// Records a quota that was taken from etcd, or stops a member whose quota is too small.
  void FollowEtcd(const health::ClusterHealth& health);
  /// Defragments this member's database before the file reaches its limit, even without auto-maintenance.
  void LimitFile(const health::ClusterHealth& health);
  /// Disarms an alarm that only catching up or the size of the file has caused, even without
  /// auto-maintenance.
  void EndPassingAlarm(const health::ClusterHealth& health);
  /// Measures the live data if it may exceed the quota when uncompressed.
  void WatchUncompressedSize();
  /// Returns whether space is short.
  bool Lead(const health::ClusterHealth& health);
  void ReadSpace();
  /// Calls `then` on the executor, with null after an error.
  void Measure(bool visits_history, absl::AnyInvocable<void(const member::SpaceUse*)> then);
  void MeasureAndCompact();
  void Compact(int64_t revision, Actions::Done end);
  void Defragment(const health::MemberHealth& member);
  /// Does nothing unless a defragmentation is running.
  void EndDefragmentation(const absl::Status& outcome);
  std::string Warning(const health::ClusterHealth& health) const;

  const Ports ports_;
  member::Member& member_;
  metrics::Gauge* live_bytes_ = nullptr;
  Space space_;
  Space fruitless_;  // the last state in which a measurement has found nothing to compact
  /// The last measurement of the live data, and the database at the start of that measurement.
  struct Measurement {
    int64_t revision = 0;
    int64_t in_use = 0;
    int64_t growth_bytes = 0;
    int64_t uncompressed_live_bytes = 0;
  };
  Measurement measured_;
  std::map<MemberId, MonotonicTime> next_defragmentations_;
  // The sequence number, member and pending completion callback of the latest defragmentation.
  uint64_t defragmentations_ = 0;
  MemberId defragmenting_;
  Actions::Done end_defragmentation_;
  MonotonicTime next_warning_{};
  std::map<Lane, std::string> activities_;  // descriptions of the running tasks
};

}  // namespace kvorum::maintenance
