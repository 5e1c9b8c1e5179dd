#include "operations/maintenance/maintenance.h"

#include <algorithm>
#include <utility>

#include "base/planted_bug.h"
#include "base/version.h"
#include "node/health/cluster_settings.h"
#include "node/health/verdicts.h"
#include "operations/maintenance/policies.h"

namespace kvorum::maintenance {
namespace {

constexpr std::chrono::seconds kWarningInterval(4);
constexpr std::chrono::seconds kDowngradePollTimeout(3);

/// Versions and capabilities must not be decided from responses that predate the last change.
bool HasOutdatedAnswer(const health::ClusterHealth& health) {
  return std::ranges::any_of(health.members, &health::MemberHealth::is_outdated);
}

}  // namespace

Maintenance::Maintenance(const Options& options, Ports ports)
    : options_(options),
      ports_(std::move(ports)),
      member_(*ports_.member),
      actions_(&member_, &ports_.executor->clock(), ports_.logger),
      scheduler_(ports_.executor, [this] { return member_.status().is_leader; }),
      handshakes_(ports_.handshakes
                      ? std::make_unique<JoinHandshakes>(*ports_.handshakes, &member_, ports_.calls,
                                                         ports_.executor, ports_.logger)
                      : nullptr),
      autopilot_(&options_, &member_, handshakes_.get(), &scheduler_, ports_.executor, ports_.logger),
      space_({.member = &member_,
              .actions = &actions_,
              .scheduler = &scheduler_,
              .calls = ports_.calls,
              .executor = ports_.executor,
              .logger = ports_.logger,
              .metrics = ports_.metrics,
              .on_compact = ports_.on_compact,
              .on_fatal = ports_.on_fatal}),
      compaction_(ports_.executor->clock().Now()),
      serving_(ports_.logger, ports_.on_serving) {
  const std::chrono::nanoseconds election_timeout = member_.options().election_timeout;
  const auto task = [this](void (Maintenance::*run)(Done), Lane lane = Lane::kGeneral) {
    return scheduler_.Add(lane, std::bind_front(run, this));
  };
  const auto run_autopilot = scheduler_.Add(Lane::kMembers, std::bind_front(&Autopilot::Run, &autopilot_));
  compaction_.Learn(ports_.revision_ages, ports_.executor->clock().Now(), member_.current_revision());
  PublishAges();
  if (ports_.metrics != nullptr) metrics_.emplace(*ports_.metrics);
  member_.health().OnPolled(
      [this, run_autopilot, history = task(&Maintenance::UpdateHistory),
       version = task(&Maintenance::UpdateVersion), abilities = task(&Maintenance::UpdateCapabilities),
       disarm = task(&Maintenance::DisarmRemoved), settings = task(&Maintenance::UpdateSettings)] {
        if (ports_.on_polled) ports_.on_polled();
        space_.FollowSettings(health());
        history();
        BecomeReady();
        disarm();
        version();
        abilities();
        settings();
        run_autopilot();
      });
  if (handshakes_ != nullptr) {
    scheduler_.Every(election_timeout, [this] {
      handshakes_->Tick();
      if (member_.status().is_leader) member_.health().PollSoon();
    });
  }
  scheduler_.Every(election_timeout, [this] { conflicts_.Tick(); });
  scheduler_.Every(options.downgrade_check_time, task(&Maintenance::EndDowngrade));
  scheduler_.Every(kWarningInterval, task(&Maintenance::WarnOfReleases));
  scheduler_.Every(
      election_timeout / 4,
      [this, election_timeout, run_autopilot, compact = task(&Maintenance::Compact),
       replace_leader = task(&Maintenance::ReplaceStalledLeader, Lane::kStalledLeader)] {
        const health::ClusterHealth now = health();
        UpdateServing(now);
        if (metrics_) metrics_->Update(now);
        space_.Tick(now);
        if (SampleRevision(now)) compact();
        PublishAges();
        run_autopilot();
        if (now.local.report.stall.time >= election_timeout || ShouldResign(now, election_timeout))
          replace_leader();
      });
}

// ---- Start and stop.

void Maintenance::Start(absl::AnyInvocable<void()> ready) {
  ports_.executor->Post([this, ready = std::move(ready)]() mutable { StartMember(std::move(ready)); });
}

void Maintenance::StartMember(absl::AnyInvocable<void()> ready) {
  if (stopped_) return;
  scheduler_.Start();
  if (handshakes_ != nullptr) handshakes_->Start();
  member_.Start([this, alarms = InheritedAlarms(), ready = std::move(ready)]() mutable {
    for (const health::Alarm& alarm : health().alarms) {
      if (ports_.is_being_repaired && alarm.member == member_.id() && alarm.name == "CORRUPT")
        alarms.push_back(alarm);
    }
    DisarmAll(std::move(alarms), [this, ready = std::move(ready)]() mutable {
      ports_.executor->Post([this, ready = std::move(ready)]() mutable {
        on_ready_ = std::move(ready);
        BecomeReady();
      });
    });
  });
}

std::vector<health::Alarm> Maintenance::InheritedAlarms() const {
  const health::ClusterHealth now = health();
  const auto has_served = [](const health::MemberHealth& member) { return !member.client_urls.empty(); };
  return std::ranges::any_of(now.members, has_served) ? std::vector<health::Alarm>() : now.alarms;
}

void Maintenance::DisarmAll(std::vector<health::Alarm> alarms, Done done) {
  if (alarms.empty()) return done();
  const health::Alarm last = alarms.back();
  alarms.pop_back();
  actions_.Disarm(last, "the data that caused the alarm has been replaced",
                  [this, alarms = std::move(alarms), done = std::move(done)]() mutable {
                    DisarmAll(std::move(alarms), std::move(done));
                  });
}

void Maintenance::BecomeReady() {
  if (stopped_ || on_ready_ == nullptr) return;
  // A new single-member cluster sets its version just after starting. Wait, so that no client sees it unset.
  if (member_.cluster().version().empty() && member_.cluster().members().size() == 1) return;
  ready_ = true;
  const health::ClusterHealth now = health();
  space_.FollowSettings(now);
  UpdateServing(now);
  std::exchange(on_ready_, nullptr)();
}

void Maintenance::Stop(absl::AnyInvocable<void()> done) {
  ports_.executor->Post([this, done = std::move(done)]() mutable {
    stopped_ = true;
    scheduler_.Stop();
    if (handshakes_ != nullptr) handshakes_->Stop();
    serving_.Set(false);
    PublishAges();
    done();
  });
}

void Maintenance::TransferLeadership(absl::AnyInvocable<void()> done) {
  if (IsPlanted(PlantedBug::kLeavesAtStop))
    return member_.membership().Remove(member_.id(), MonotonicTime::max(),
                                       [done = std::move(done)](const auto&) mutable { done(); });
  const std::optional<MemberId> successor = DecideSuccessor(health());
  successor ? actions_.MoveLeader(*successor, std::move(done)) : done();
}

// ---- On every member.

void Maintenance::SetDefragmenting(bool under_way) {
  ports_.executor->Post([this, under_way] {
    defragmenting_ = under_way;
    UpdateServing(health());
  });
}

void Maintenance::UpdateServing(const health::ClusterHealth& now) {
  if (!now.local.report.awaits_vote && !now.local.report.is_starting) member_.notices().MarkReady();
  if (!ready_ || stopped_) return;
  serving_.Update(defragmenting_ ? "the database is being defragmented" : health::WhyNotServing(now));
}

bool Maintenance::SampleRevision(const health::ClusterHealth& health) {
  const std::optional<int64_t> retention = health::SettingInForce(health, settings::kRetention);
  // The revision is read before the clock, so that the revision is at least as old as its sample.
  const int64_t revision = member_.current_revision();
  const MonotonicTime now = ports_.executor->clock().Now();
  for (const health::MemberHealth& member : health.members) {
    if (member.report && member.id != member_.id() && retention > 0 && ready_)
      compaction_.Learn(member.report->revision_ages, now, revision);
  }
  return retention && compaction_.Sample(options_.retention.With(*retention), now, revision);
}

void Maintenance::PublishAges() {
  member_.notices().SetRevisionAges(compaction_.Ages(ports_.executor->clock().Now()));
}

// ---- On the leader.

void Maintenance::UpdateHistory(Done done) {
  if (!ports_.entropy || !member_.status().is_in_quorum) return done();
  // A proposal that has timed out may still be committed, so every attempt has the same ID.
  if (unused_history_ == 0) unused_history_ = ports_.entropy() | 1;
  const std::optional<identity::HistoryId> history =
      DecideHistory(health(), member_.cluster().history(), unused_history_);
  history ? actions_.Command(*history, std::move(done)) : done();
}

void Maintenance::UpdateVersion(Done done) {
  const health::ClusterHealth now = health();
  if (HasOutdatedAnswer(now)) return done();
  if (!options_.raises_version && !now.version.empty() && !now.downgrade.enabled) return done();
  const auto change = DecideVersion(now, member_.options().request_timeout());
  if (change.ok() && change->has_value()) return actions_.SetVersion(**change, std::move(done));
  if (!change.ok()) {
    KVORUM_LOG(*ports_.logger, kError, "Failed to monitor cluster version", {"cluster-version", now.version},
               {"minimal-server-version", member::OldestRelease(now)->Cluster().Text()},
               {"downgrade-target", now.downgrade.target_version}, {"error", change.status()});
  }
  done();
}

void Maintenance::UpdateCapabilities(Done done) {
  const health::ClusterHealth now = health();
  const std::optional<apply::AbilitySwitch> change =
      HasOutdatedAnswer(now) ? std::nullopt : DecideCapabilities(now);
  change ? actions_.Command(*change, std::move(done)) : done();
}

void Maintenance::UpdateSettings(Done done) {
  const std::optional<settings::Settings> change = health::DecideSettings(health());
  change ? actions_.Command(*change, std::move(done)) : done();
}

void Maintenance::EndDowngrade(Done done) {
  if (!member_.cluster().downgrade().enabled) return done();
  member_.health().Poll(kDowngradePollTimeout, std::nullopt, [this, done = std::move(done)]() mutable {
    const health::ClusterHealth now = health();
    if (const auto target = DecideDowngradeEnd(now); target && now.local.leading_for) {
      return actions_.EndDowngrade(*target, std::move(done));
    }
    for (const health::MemberHealth& member : now.members) {
      const std::optional<cluster::Version> release = member::ReleaseOf(member);
      if (!release || !now.downgrade.enabled) break;
      if (release->Cluster().Text() == now.downgrade.target_version) continue;
      KVORUM_LOG(*ports_.logger, kWarn, "remotes server has mismatching etcd version",
                 LogField::Id("remote-member-id", member.id.value()),
                 {"current-server-version", release->Text()},
                 {"target-version", now.downgrade.target_version});
      break;
    }
    done();
  });
}

void Maintenance::Compact(Done done) {
  std::optional<int64_t> due = compaction_.Decide(ports_.executor->clock().Now());
  if (const std::optional<int64_t> held = member_.database().held_revision(); held && due > held)
    due = *held > member_.database().compact_revision() ? held : std::nullopt;
  if (due <= member_.database().compact_revision()) return done();
  if (ports_.on_compact) ports_.on_compact(*due);
  actions_.Compact(*due, compaction_.retention(),
                   [this, due, done = std::move(done)](bool compacted) mutable {
                     // After a failure, the next step tries again.
                     if (!compacted) return done();
                     ports_.executor->Post([this, due, done = std::move(done)]() mutable {
                       compaction_.OnCompacted(*due, ports_.executor->clock().Now());
                       done();
                     });
                   });
}

void Maintenance::DisarmRemoved(Done done) {
  const std::optional<health::Alarm> alarm = DecideDisarm(health());
  alarm ? actions_.Disarm(*alarm, "the member that raised the alarm was removed", std::move(done)) : done();
}

void Maintenance::ReplaceStalledLeader(Done done) {
  const std::chrono::nanoseconds timeout = member_.options().election_timeout;
  member_.health().Poll(timeout / 2, std::nullopt, [this, timeout, done = std::move(done)]() mutable {
    const health::ClusterHealth now = health();
    const std::optional<MemberId> successor = DecideStalledLeaderSuccessor(now, timeout);
    if (!successor && !ShouldResign(now, timeout)) return done();
    successor ? actions_.StepDownFor(*successor, now.local.report.stall) : actions_.Resign();
    // An attempt blocks writes, so give writes the same amount of time before the next attempt.
    scheduler_.Pause(Lane::kStalledLeader, 2 * timeout);
    done();
  });
}

void Maintenance::WarnOfReleases(Done done) {
  for (const health::MemberHealth& member : health().members) {
    if (!member.answers && member.polled_at_index != 0) {
      KVORUM_LOG(*ports_.logger, kWarn, "failed to get version",
                 LogField::Id("remote-member-id", member.id.value()), {"error", member.error});
    } else if (member::ReleaseOf(member) > cluster::ParseVersion(kApiVersion)) {
      KVORUM_LOG(*ports_.logger, kWarn, "leader found higher-versioned member",
                 {"local-member-version", kApiVersion}, LogField::Id("remote-member-id", member.id.value()),
                 {"remote-member-version", member.versions->server});
    }
  }
  done();
}

}  // namespace kvorum::maintenance
