#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "base/metrics.h"
#include "maintenance/actions.h"
#include "maintenance/scheduler.h"
#include "maintenance/space_policy.h"

namespace kvorum::maintenance {

/// Carries out space_policy.h. Measuring, compacting and defragmenting each take long, so they go on side by
/// side. On the executor.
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
    std::function<void(int64_t revision)> on_compact;  ///< before it proposes one; may be null
  };
  explicit SpaceKeeper(const Ports& ports);

  /// On every member, several times a second.
  void Tick(const health::ClusterHealth& health);

 private:
  bool IsFree(Lane lane) const { return ports_.scheduler->IsFree(lane); }
  /// Logs the activity, if any. The result ends the task, from any thread: the lane rests for `rest` times as
  /// long as it took, and `then` runs on the executor.
  Actions::Done Begin(Lane lane, std::string activity, int rest, Actions::Done then);

  void Lead(const health::ClusterHealth& health);
  void Measure();
  void Compact(int64_t revision);
  void Defragment(const health::MemberHealth& member);
  /// Does nothing unless one is under way.
  void EndDefragmentation(const absl::Status& outcome);
  std::string Warning(const health::ClusterHealth& health) const;

  const Ports ports_;
  member::Member& member_;
  metrics::Gauge* live_bytes_ = nullptr;
  Space space_;
  int64_t measured_at_ = 0;  // revision
  int64_t measured_in_use_ = 0;
  std::map<MemberId, Defragmented> defragmented_;
  // The last defragmentation: its number, its member, and while it is under way, its end.
  uint64_t defragmentations_ = 0;
  MemberId defragmenting_;
  Actions::Done end_defragmentation_;
  MonotonicTime next_warning_{};
  std::map<Lane, std::string> activities_;  // of the tasks that run
};

}  // namespace kvorum::maintenance
