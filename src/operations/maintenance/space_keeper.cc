#include "operations/maintenance/space_keeper.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "fmt/format.h"
#include "node/health/cluster_settings.h"
#include "node/health/etcd_quota.h"
#include "node/health/setting_advice.h"

namespace kvorum::maintenance {
namespace {

constexpr std::chrono::minutes kWarningInterval(10);
constexpr std::chrono::minutes kPauseAfterFailure(1);
constexpr std::chrono::seconds kRecordInterval(5);
constexpr std::chrono::hours kDefragmentationTimeout(1);
/// A task that is not urgent runs for at most a tenth of the time.
constexpr int kPauseFactor = 9;

int64_t PercentOf(int64_t part, int64_t whole) { return part / std::max<int64_t>(whole / 100, 1); }

}  // namespace

SpaceKeeper::SpaceKeeper(const Ports& ports) : ports_(ports), member_(*ports.member) {
  if (ports.metrics != nullptr) {
    live_bytes_ = &ports.metrics->NewGauge("kvorum_live_data_bytes",
                                           "Size of the live data, without history. Measured on the leader "
                                           "while at least half of the quota is in use; otherwise 0.");
  }
}

void SpaceKeeper::FollowSettings(const health::ClusterHealth& health) {
  member::Database& database = member_.database();
  const std::optional<int64_t> quota = health::SettingInForce(health, settings::kQuota);
  const std::optional<int64_t> maintains = health::SettingInForce(health, settings::kAutoMaintenance);
  const std::optional<int64_t> retention = health::SettingInForce(health, settings::kRetention);
  // While a setting is unknown, nothing is compacted, and nothing is refused for lack of a compaction.
  const bool is_ruled_out = maintains.value_or(member_.options().profile.maintains_space ? 1 : 0) == 0 ||
                            retention.value_or(0) != 0;
  const std::optional<health::QuotaBesideEtcd> beside = health::DecideQuotaBesideEtcd(health);
  database.LeaveQuotaToEtcd(beside && !beside->is_enforced);
  space_.quota = beside ? beside->bytes : quota.value_or(database.quota_bytes());
  space_.may_compact = !is_ruled_out && quota && maintains && retention;
  space_.is_paused = health.is_paused();
  // Writes may cross the quota while compacting can make room.
  database.SetQuota(space_.quota, !is_ruled_out && space_.live < space_.quota);
}

void SpaceKeeper::FollowEtcd(const health::ClusterHealth& health) {
  const std::optional<health::QuotaBesideEtcd> quota = health::DecideQuotaBesideEtcd(health);
  if (!quota || !IsFree(Lane::kEtcdQuota)) return;
  if (!quota->reason_to_stop.empty() && ports_.on_fatal) {
    ports_.scheduler->Pause(Lane::kEtcdQuota, kWarningInterval);
    return ports_.on_fatal(absl::OutOfRangeError(quota->reason_to_stop));
  }
  if (!quota->to_record || health.local.report.is_starting) return;
  KVORUM_LOG(*ports_.logger, kInfo, "taking etcd's quota as a cluster setting",
             {"quota-bytes", quota->bytes});
  // The pause bounds the attempts while proposals fail.
  auto end =
      Begin(Lane::kEtcdQuota, "", 0, [this] { ports_.scheduler->Pause(Lane::kEtcdQuota, kRecordInterval); });
  member_.writes().ProposeControl(settings::ChangeOf(settings::kQuota, *quota->to_record),
                                  member::Leader::kAny,
                                  [end = std::move(end)](const apply::Result&) mutable { end(); });
}

void SpaceKeeper::Tick(const health::ClusterHealth& health) {
  FollowSettings(health);
  FollowEtcd(health);
  const health::MemberHealth* const self = health.Find(health.local.id);
  if (health.local.leading_for && space_.quota > 0 &&
      (space_.may_compact || (self != nullptr && health::MaintainsSpace(health, *self)))) {
    Lead(health);
  } else {
    space_ = {.may_compact = false};
    member_.notices().SetActivity(health::NoticeBoard::Topic::kSpace, "");
  }
  member_.notices().SetReclaimsSpace(space_.may_compact && !space_.is_paused && !space_.held &&
                                     !space_.IsLiveDataLarge());
  if (live_bytes_ != nullptr) live_bytes_->Set(space_.live.value_or(0));
}

void SpaceKeeper::Lead(const health::ClusterHealth& health) {
  space_.held = member_.database().held_revision();
  space_.in_use = health.local.report.database_bytes_in_use;
  space_.in_use_after = std::min(space_.in_use_after, space_.in_use);
  space_.revision = member_.current_revision();
  space_.compacted = member_.database().compact_revision();
  space_.is_kubernetes = member_.database().IsCompactedByKubernetes();
  space_.has_alarm = std::ranges::count(health.alarms, "NOSPACE", &health::Alarm::name) > 0;
  std::erase_if(defragmented_, [&health](const auto& entry) { return health.Find(entry.first) == nullptr; });
  // A defragmentation that compresses shrinks live data, too.
  const bool has_shrunk =
      space_.in_use != measured_in_use_ && PercentOf(space_.in_use, space_.live.value_or(0)) < 90;
  if (!space_.NeedsMeasuring()) {
    space_.live.reset();
  } else if (IsFree(Lane::kMeasuring) && (!space_.live || measured_at_ != space_.revision || has_shrunk)) {
    Measure();
  }
  // A call to a machine that has lost power would block the lane until kDefragmentationTimeout expires.
  if (const health::MemberHealth* member = health.Find(defragmenting_);
      member == nullptr || !(member->answers || member->is_healthy()))
    EndDefragmentation(absl::UnavailableError("the member is unreachable"));
  if (!health.is_paused()) {
    if (const std::optional<int64_t> revision = DecideCompaction(space_);
        revision && IsFree(Lane::kCompacting))
      CompactJustEnough(*revision);
    const health::MemberHealth* const bloated =
        DecideDefragmentation(health, space_, defragmented_, ports_.executor->clock().Now());
    if (bloated != nullptr && IsFree(Lane::kDefragmenting)) Defragment(*bloated);
    if (const std::optional<health::Alarm> alarm = DecideNoSpaceDisarm(health, space_);
        alarm && IsFree(Lane::kDisarming)) {
      // The member's report may be older than its alarm, so poll the member before the next attempt.
      ports_.actions->Disarm(
          *alarm, "the member that raised the alarm has free space again",
          [this, id = alarm->member, end = Begin(Lane::kDisarming, "", 1, nullptr)]() mutable {
            member_.health().Poll(member_.options().election_timeout, id, std::move(end));
          });
    }
  }
  std::string activity = Warning(health);
  if (space_.IsAheadOfKubernetes()) {
    activity += fmt::format(
        "{}history would have filled the quota, so the leader has compacted ahead of Kubernetes, "
        "to revision {}: `kvorumctl doctor` names the cause",
        activity.empty() ? "" : "; ", space_.compacted);
  }
  if (const MonotonicTime now = ports_.executor->clock().Now(); !activity.empty() && now >= next_warning_) {
    next_warning_ = now + kWarningInterval;
    KVORUM_LOG(*ports_.logger, kWarn, "the database is filling up", {"reason", activity});
  }
  for (const auto& [lane, text] : activities_) {
    if (!text.empty()) activity = text;
  }
  if (space_.has_alarm) activity.insert(0, activity.empty() ? "writes are refused" : "writes are refused; ");
  member_.notices().SetActivity(health::NoticeBoard::Topic::kSpace, std::move(activity));
}

std::string SpaceKeeper::Warning(const health::ClusterHealth& health) const {
  for (const health::MemberHealth& member : health.members) {
    const int64_t quota = member.report ? member.report->quota_bytes : 0;
    if (quota > 0 && quota < space_.quota && PercentOf(member.report->database_bytes_in_use, quota) >= 80)
      return member.label() +
             " has a smaller quota than most voters and is running out of space: raise its " +
             health::SettingFor(member.profile(), settings::kQuota);
  }
  if (space_.live && space_.IsLiveDataLarge()) {
    return fmt::format("live data takes {}% of the quota: delete keys, or raise quota-backend-bytes",
                       PercentOf(*space_.live, space_.quota));
  }
  const int64_t percent = PercentOf(space_.in_use, space_.quota);
  if (percent < 80 || (space_.may_compact && !space_.held)) return "";
  std::string_view cause = "nothing is compacted: most voters lack auto-maintenance, or have not reported";
  if (space_.may_compact) {
    cause = "a running rollback or export is blocking compaction";
  } else if (health::SettingInForce(health, settings::kRetention).value_or(0) != 0) {
    cause = "--auto-compaction-retention controls how much history is kept";
  }
  return fmt::format("{}% of the quota is in use, and {}", percent, cause);
}

void SpaceKeeper::Announce(Lane lane, std::string activity) {
  if (!activity.empty()) KVORUM_LOG(*ports_.logger, kInfo, "autopilot step", {"step", activity});
  activities_[lane] = std::move(activity);
}

Actions::Done SpaceKeeper::Begin(Lane lane, std::string activity, int pause_factor, Actions::Done then) {
  Announce(lane, std::move(activity));
  auto end = [this, lane, pause_factor, began = ports_.executor->clock().Now(), then = std::move(then),
              done = ports_.scheduler->Begin(lane)]() mutable {
    activities_.erase(lane);
    ports_.scheduler->Pause(lane, pause_factor * (ports_.executor->clock().Now() - began));
    if (then) then();
    done();
  };
  return [this, end = std::move(end)]() mutable { ports_.executor->Post(std::move(end)); };
}

void SpaceKeeper::Measure() {
  const auto live = std::make_shared<absl::StatusOr<int64_t>>();
  measured_in_use_ = space_.in_use;
  auto end = Begin(Lane::kMeasuring, "", kPauseFactor, [this, live, revision = space_.revision] {
    if (!live->ok()) return;
    space_.live = **live;
    measured_at_ = revision;
  });
  member_.database().MeasureLiveData([live, end = std::move(end)](absl::StatusOr<int64_t> bytes) mutable {
    *live = std::move(bytes);
    end();
  });
}

void SpaceKeeper::CompactJustEnough(int64_t estimate) {
  const auto target = std::make_shared<int64_t>(estimate);  // shared by the steps of the task
  auto end = Begin(Lane::kCompacting, "", 0, [this, target, before = space_] {
    space_.in_use_after =
        LeftByCompaction(before, member_.database().sizes().in_use_bytes, member_.current_revision());
    space_.took_all = *target == before.revision;
    space_.compacted_by_leader = *target;
  });
  // The oldest records may be live and free nothing, and a second attempt needs room.
  if (!space_.is_kubernetes || space_.has_alarm || space_.in_use >= space_.quota || space_.IsLiveDataLarge())
    return Compact(estimate, std::move(end));
  member_.database().FindRevisionAfter(
      ExcessHistory(space_), std::max<int64_t>(space_.compacted, 1) + 1, estimate,
      [this, target, end = std::move(end)](int64_t found) mutable {
        ports_.executor->Post([this, target, found, end = std::move(end)]() mutable {
          *target = found;
          space_.may_compact ? Compact(found, std::move(end)) : end();
        });
      });
}

void SpaceKeeper::Compact(int64_t revision, Actions::Done end) {
  Announce(Lane::kCompacting, fmt::format("compacting {}to revision {}: {}% of the quota is in use",
                                          space_.is_kubernetes ? "ahead of Kubernetes, " : "", revision,
                                          PercentOf(space_.in_use, space_.quota)));
  if (ports_.on_compact) ports_.on_compact(revision);
  ports_.actions->Compact(revision,
                          [this, revision, end = std::move(end)](const absl::Status& status) mutable {
                            if (!status.ok()) return end();
                            member_.database().WaitCompacted(
                                revision, [end = std::move(end)](const absl::Status&) mutable { end(); });
                          });
}

void SpaceKeeper::Defragment(const health::MemberHealth& member) {
  const health::Report& report = *member.report;
  defragmenting_ = member.id;
  end_defragmentation_ =
      Begin(Lane::kDefragmenting,
            fmt::format("defragmenting {}: its database file takes {}% of the quota, and {}% is in use",
                        member.label(), PercentOf(report.database_bytes, report.quota_bytes),
                        PercentOf(report.database_bytes_in_use, report.quota_bytes)),
            kPauseFactor, nullptr);
  auto done = [this, id = member.id, call = ++defragmentations_](absl::Status status) {
    member_.health().Poll(member_.options().election_timeout, id, [this, call, status = std::move(status)] {
      ports_.executor->Post([this, call, status] {
        if (call == defragmentations_) EndDefragmentation(status);
      });
    });
  };
  if (member.id == member_.id()) return member_.database().Defragment(std::move(done));
  ports_.calls->Defragment(
      member.peer_urls, ports_.executor->clock().Now() + kDefragmentationTimeout,
      [done = std::move(done)](const absl::StatusOr<bool>& answer) mutable { done(answer.status()); });
}

void SpaceKeeper::EndDefragmentation(const absl::Status& outcome) {
  if (end_defragmentation_ == nullptr) return;
  const health::ClusterHealth health = member_.health().Current();
  const health::MemberHealth* const member = health.Find(defragmenting_);
  if (!outcome.ok()) {
    KVORUM_LOG(*ports_.logger, kWarn, "autopilot step failed", {"step", "defragmenting"},
               LogField::Id("member-id", defragmenting_.value()), {"error", std::string(outcome.message())});
    // An unreachable member gets no back-off, so it is defragmented as soon as it returns.
    if (member != nullptr && member->answers)
      defragmented_[defragmenting_].not_before = ports_.executor->clock().Now() + kPauseAfterFailure;
  } else if (member != nullptr && member->report) {
    defragmented_[defragmenting_] = {.size = member->report->database_bytes};
  }
  std::exchange(end_defragmentation_, nullptr)();
}

}  // namespace kvorum::maintenance
