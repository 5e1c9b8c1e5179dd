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
/// The same for a hundredth of the time.
constexpr int kRarePauseFactor = 99;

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
  // A retention promises no history under Kubernetes, whose API server compacts anyway.
  const bool is_ruled_out = maintains.value_or(member_.options().profile.maintains_space ? 1 : 0) == 0 ||
                            (retention.value_or(0) != 0 && !database.IsCompactedByKubernetes());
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

void SpaceKeeper::LimitFile(const health::ClusterHealth& health) {
  if (health.is_paused() || health.local.report.is_starting || health.local.report.is_defragmenting ||
      !IsFree(Lane::kFileLimit) || !member_.database().NeedsDefragmentation())
    return;
  KVORUM_LOG(*ports_.logger, kInfo, "defragmenting, because the database file is approaching its limit",
             {"file-bytes", member_.database().sizes().file_bytes});
  const auto outcome = std::make_shared<absl::Status>();  // shared by the steps of the task
  auto end = Begin(Lane::kFileLimit, "", 1, [this, outcome] {
    if (!outcome->ok()) ports_.scheduler->Pause(Lane::kFileLimit, kPauseAfterFailure);
  });
  member_.database().Defragment([outcome, end = std::move(end)](absl::Status status) mutable {
    *outcome = std::move(status);
    end();
  });
}

void SpaceKeeper::EndPassingAlarm(const health::ClusterHealth& health) {
  for (const health::Alarm& alarm : health.alarms) {
    if (alarm.member != member_.id() || alarm.name != "NOSPACE" || !IsFree(Lane::kOwnAlarm) ||
        !member_.database().HasOutlivedAlarm())
      continue;
    ports_.actions->Disarm(
        alarm, "only catching up or the size of the database file had filled the quota",
        Begin(Lane::kOwnAlarm, "", 0, [this] { ports_.scheduler->Pause(Lane::kOwnAlarm, kRecordInterval); }));
  }
}

void SpaceKeeper::WatchUncompressedSize() {
  const member::Database& database = member_.database();
  const int64_t growth = database.growth_bytes() - measured_.growth_bytes;
  const bool has_changed = growth > 0 || member_.current_revision() != measured_.revision;
  if (!has_changed || measured_.uncompressed_live_bytes + growth <= space_.quota ||
      !IsFree(Lane::kUncompressedSize))
    return;
  Measure(/*visits_history=*/false, [end = Begin(Lane::kUncompressedSize, "", kRarePauseFactor, nullptr)](
                                        const member::SpaceUse*) mutable { end(); });
}

void SpaceKeeper::Tick(const health::ClusterHealth& health) {
  FollowSettings(health);
  FollowEtcd(health);
  LimitFile(health);
  EndPassingAlarm(health);
  const bool leads = health.local.leading_for && space_.quota > 0;
  health::SpaceReport report;
  if (leads && member_.database().has_compressed_records()) {
    WatchUncompressedSize();
    if (measured_.uncompressed_live_bytes > space_.quota)
      report.uncompressed_live_bytes = measured_.uncompressed_live_bytes;
  }
  // The next term must not begin with an old result.
  if (!leads) measured_ = {};
  const health::MemberHealth* const self = health.Find(health.local.id);
  if (leads && (space_.may_compact || (self != nullptr && health::MaintainsSpace(health, *self)))) {
    report.is_short = Lead(health);
  } else {
    space_ = {.may_compact = false};
    member_.notices().SetActivity(health::NoticeBoard::Topic::kSpace, "");
  }
  report.is_reclaimed = space_.may_compact && !space_.is_paused && !space_.held && !space_.IsLiveDataLarge();
  report.overrides_retention = space_.may_compact && space_.is_kubernetes;
  member_.notices().SetSpace(report);
  if (live_bytes_ != nullptr) live_bytes_->Set(space_.live.value_or(0));
}

void SpaceKeeper::ReadSpace() {
  space_.held = member_.database().held_revision();
  space_.in_use = member_.database().sizes().in_use_bytes;
  space_.revision = member_.current_revision();
  space_.compacted = member_.database().compact_revision();
}

bool SpaceKeeper::Lead(const health::ClusterHealth& health) {
  ReadSpace();
  space_.is_kubernetes = member_.database().IsCompactedByKubernetes();
  space_.has_alarm = std::ranges::contains(health.alarms, "NOSPACE", &health::Alarm::name);
  std::erase_if(next_defragmentations_,
                [&health](const auto& entry) { return health.Find(entry.first) == nullptr; });
  // A commit or a defragmentation that compresses shrinks live data, too.
  const bool has_shrunk = space_.in_use < measured_.in_use && space_.in_use < space_.live;
  if (!space_.NeedsMeasuring()) {
    space_.live.reset();
  } else if (IsFree(Lane::kMeasuring) &&
             (!space_.live || measured_.revision != space_.revision || has_shrunk)) {
    Measure(/*visits_history=*/false, [end = Begin(Lane::kMeasuring, "", kPauseFactor, nullptr)](
                                          const member::SpaceUse*) mutable { end(); });
  }
  // A call to a machine that has lost power would block the lane until kDefragmentationTimeout expires.
  if (const health::MemberHealth* member = health.Find(defragmenting_);
      member == nullptr || !(member->answers || member->is_healthy()))
    EndDefragmentation(absl::UnavailableError("the member is unreachable"));
  if (!health.is_paused()) {
    if (MayNeedCompaction(space_) && space_ != fruitless_ && IsFree(Lane::kCompacting)) MeasureAndCompact();
    const health::MemberHealth* const bloated =
        DecideDefragmentation(health, next_defragmentations_, ports_.executor->clock().Now());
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
  const bool is_short = !activity.empty();
  for (const auto& [lane, text] : activities_) {
    if (!text.empty()) activity = text;
  }
  if (space_.has_alarm) activity.insert(0, activity.empty() ? "writes are refused" : "writes are refused; ");
  member_.notices().SetActivity(health::NoticeBoard::Topic::kSpace, std::move(activity));
  return is_short;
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

void SpaceKeeper::Measure(bool visits_history, absl::AnyInvocable<void(const member::SpaceUse*)> then) {
  member::Database& database = member_.database();
  const Measurement begun{.revision = member_.current_revision(),
                          .in_use = database.sizes().in_use_bytes,
                          .growth_bytes = database.growth_bytes()};
  database.MeasureSpace(
      visits_history, [this, begun, then = std::move(then)](absl::StatusOr<member::SpaceUse> use) mutable {
        ports_.executor->Post([this, begun, use = std::move(use), then = std::move(then)]() mutable {
          if (!use.ok()) return then(nullptr);
          measured_ = begun;
          measured_.uncompressed_live_bytes = use->uncompressed_live_bytes;
          space_.live = use->live_bytes;
          then(&*use);
        });
      });
}

void SpaceKeeper::MeasureAndCompact() {
  Measure(/*visits_history=*/true, [this, before = space_, began = ports_.executor->clock().Now(),
                                    end = Begin(Lane::kCompacting, "", 0, nullptr)](
                                       const member::SpaceUse* use) mutable {
    ReadSpace();
    const bool may_act = use != nullptr && !space_.is_paused && member_.status().is_leader;
    if (const std::optional<int64_t> revision = may_act ? DecideCompaction(space_, *use) : std::nullopt)
      return Compact(*revision, std::move(end));
    if (may_act) fruitless_ = before;
    ports_.scheduler->Pause(Lane::kCompacting, ports_.executor->clock().Now() - began);
    end();
  });
}

void SpaceKeeper::Compact(int64_t revision, Actions::Done end) {
  Announce(Lane::kCompacting, fmt::format("compacting {}to revision {}: {}% of the quota is in use",
                                          space_.is_kubernetes ? "ahead of Kubernetes, " : "", revision,
                                          PercentOf(space_.in_use, space_.quota)));
  space_.compacted_by_leader = revision;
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
               LogField::Id("member-id", defragmenting_.value()), {"error", outcome});
    // An unreachable member gets no back-off, so it is defragmented as soon as it returns.
    if (member != nullptr && member->answers)
      next_defragmentations_[defragmenting_] = ports_.executor->clock().Now() + kPauseAfterFailure;
  }
  std::exchange(end_defragmentation_, nullptr)();
}

}  // namespace kvorum::maintenance
