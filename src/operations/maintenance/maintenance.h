#pragma once

#include <functional>

#include "absl/functional/any_invocable.h"
#include "node/member/member.h"
#include "operations/maintenance/actions.h"
#include "operations/maintenance/auto_compaction.h"
#include "operations/maintenance/autopilot.h"
#include "operations/maintenance/conflict_reporter.h"
#include "operations/maintenance/health_metrics.h"
#include "operations/maintenance/options.h"
#include "operations/maintenance/scheduler.h"
#include "operations/maintenance/serving_status.h"
#include "operations/maintenance/space_keeper.h"

namespace kvorum::maintenance {

/// Runs a member's background tasks. The constructor lists the tasks and when each is due:
///
///     HealthPoller ─▶ ClusterHealth ─▶ Scheduler ─▶ a policy ─▶ Actions
///
/// Thread-safe. All work runs on the executor, which never blocks on disk I/O.
class Maintenance {
 public:
  /// All borrowed.
  struct Ports {
    member::Member* member = nullptr;
    Executor* executor = nullptr;        ///< the member's maintenance_executor
    member::PeerCalls* calls = nullptr;  ///< null if other members cannot be contacted
    Logger* logger = nullptr;
    std::function<void(bool serving)> on_serving;      ///< see ServingStatus; may be null
    std::function<void(int64_t revision)> on_compact;  ///< before an automatic compaction; may be null
    std::function<void()> on_polled;                   ///< called after each health poll; may be null
    bool is_being_repaired = false;                    ///< the member is resyncing its data from the others
    metrics::Registry* metrics = nullptr;              ///< may be null
    std::optional<JoinHandshakes::Options> handshakes{};  ///< with --join
    std::function<uint64_t()> entropy = nullptr;          ///< for a history ID; null: the cluster gets none
    health::RevisionAges revision_ages{};                 ///< as the previous process has saved them
    ConflictReporter::Record forced_starts{};
    std::function<void(absl::Status)> on_fatal = nullptr;  ///< stops the member; may be null
  };
  Maintenance(const Options& options, Ports ports);

  /// Starts the member and the tasks. `ready` runs on the executor when clients may be served.
  void Start(absl::AnyInvocable<void()> ready);
  /// Stops starting tasks, and reports the member as not serving. `ready` is not called after `done`.
  void Stop(absl::AnyInvocable<void()> done);
  /// If this member is the leader, transfers leadership. `done` runs on any thread, even after a failure.
  void TransferLeadership(absl::AnyInvocable<void()> done);
  /// Reports the member as not serving during a defragmentation (feature gate StopGRPCServiceOnDefrag).
  void SetDefragmenting(bool under_way);
  /// For tasks that need more than the member's interfaces.
  Scheduler& scheduler() { return scheduler_; }
  ConflictReporter& conflicts() { return conflicts_; }
  /// See JoinHandshakes::Answer. REQUIRES: Ports::handshakes
  member::Greeting Answer(const member::Greeting& other) { return handshakes_->Answer(other); }

 private:
  using Done = Scheduler::Done;

  void StartMember(absl::AnyInvocable<void()> ready);
  /// Returns the alarms that came with restored data: all alarms, if no member of this cluster has served
  /// yet.
  std::vector<health::Alarm> InheritedAlarms() const;
  void DisarmAll(std::vector<health::Alarm> alarms, Done done);
  void BecomeReady();
  /// Returns whether a compaction may be due.
  bool SampleRevision(const health::ClusterHealth& health);
  void PublishAges();
  void UpdateServing(const health::ClusterHealth& now);
  health::ClusterHealth health() const { return member_.health().Current(); }

  // The tasks.
  void UpdateHistory(Done done);
  void UpdateVersion(Done done);
  void UpdateCapabilities(Done done);
  void UpdateSettings(Done done);
  void EndDowngrade(Done done);
  void Compact(Done done);
  void WarnOfReleases(Done done);
  void DisarmRemoved(Done done);
  void ReplaceStalledLeader(Done done);

  const Options options_;
  const Ports ports_;
  member::Member& member_;
  Actions actions_;

  // Owned by the executor.
  Scheduler scheduler_;
  const std::unique_ptr<JoinHandshakes> handshakes_;  // null without --join
  Autopilot autopilot_;
  ConflictReporter conflicts_{&member_, ports_.calls, ports_.executor, ports_.logger, ports_.forced_starts};
  SpaceKeeper space_;
  AutoCompaction compaction_;
  ServingStatus serving_;
  std::optional<HealthMetrics> metrics_;
  absl::AnyInvocable<void()> on_ready_;  // set while the member is published, and not ready yet
  uint64_t unused_history_ = 0;
  bool ready_ = false;
  bool stopped_ = false;
  bool defragmenting_ = false;
};

}  // namespace kvorum::maintenance
