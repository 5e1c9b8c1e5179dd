#include <algorithm>
#include <memory>
#include <utility>

#include "base/file_state.h"
#include "base/status.h"
#include "operations/bootstrap/answers.h"
#include "operations/bootstrap/execute.h"
#include "operations/bootstrap/force_flag.h"
#include "operations/bootstrap/greetings.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/bootstrap/inspect.h"
#include "operations/bootstrap/probe.h"
#include "operations/bootstrap/repair.h"
#include "operations/bootstrap/set_aside.h"
#include "operations/bootstrap/witness.h"
#include "store/apply/errors.h"

namespace kvorum::bootstrap {
namespace {

using Action = Plan::Action;

/// See Heard::has_waited_long.
constexpr int kLongWaitTimeouts = 30;
/// TCP repeats a lost connection request after this time.
constexpr std::chrono::nanoseconds kConnectRetry = std::chrono::seconds(1);

/// One iteration of the startup loop: inspect, contact the other machines, decide, save and execute.
class Iteration {
 public:
  /// `has_recorded_corruption` outlives the iteration, or corruption that the repair cannot confirm would be
  /// recorded endlessly.
  Iteration(ForceFlag* force_flag, Witness* witness, std::chrono::nanoseconds waited,
            bool* has_recorded_corruption)
      : force_flag_(*force_flag),
        witness_(*witness),
        options_(force_flag->options()),
        has_recorded_corruption_(*has_recorded_corruption),
        join_(options_.join ? &*options_.join : nullptr),
        flags_{.uses_join = join_ != nullptr, .peer_urls = options_.advertise_peer_urls},
        waited_(waited) {
    if (join_ != nullptr || options_.initial_cluster_state != ClusterState::kExisting) return;
    for (const auto& [name, urls] : ExtraPeers()) flags_.existing_peers.push_back(urls);
  }

  /// Returns nothing if the next iteration should follow immediately.
  absl::StatusOr<std::optional<Prepared>> Run() {
    absl::StatusOr<LocalState> local = Inspect(options_, prepared_);
    if (!local.ok())
      return prepared_.record != nullptr && prepared_.record->Get().peers ? OnCorruption(local.status())
                                                                          : local.status();
    local_ = *std::move(local);
    KVORUM_RETURN_IF_ERROR(force_flag_.Spend(local_, prepared_));
    if (witness_.IsOverruled(local_, prepared_)) force_flag_.Renew();
    flags_.force_new_cluster = prepared_.forces = options_.force_new_cluster;
    heard_.has_listened = waited_ > ListeningTime();
    heard_.has_waited_long = waited_ > kLongWaitTimeouts * options_.election_timeout;
    if (join_ != nullptr) ExchangeHandshakes();
    const Addresses targets = ProbeTargets(local_, flags_, heard_);
    heard_.probed =
        Probe(options_, local_.record, targets, IsPlainRestart() && !targets.contains(local_.record.id));
    const Plan plan = Decide(local_, flags_, heard_);
    if (plan.action == Action::kRefuse && force_flag_.IgnoreIfSpent()) return std::nullopt;
    if (plan.action == Action::kForce || plan.action == Action::kRestart)
      KVORUM_RETURN_IF_ERROR(witness_.Check(local_, prepared_));
    if (BeginsCluster(plan)) KVORUM_RETURN_IF_ERROR(options_.may_bootstrap);
    if (plan.action == Action::kForce) KVORUM_RETURN_IF_ERROR(ClearSpentFlag(options_, prepared_.layout));
    KVORUM_RETURN_IF_ERROR(Save(plan));
    const std::string text = plan.advice.empty() ? plan.reason : plan.reason + ". " + plan.advice;
    switch (plan.action) {
      case Action::kWait:
        return WaitingError(text);
      case Action::kRefuse:
        return plan.record.is_forced_out && plan.record.stage == IdentityRecord::Stage::kMember &&
                       !options_.force_new_cluster
                   ? Tagged(StatusTag::kForcedOut, absl::FailedPreconditionError(text))
                   : absl::FailedPreconditionError(text);
      case Action::kStayOut:
        return apply::RemovedError();
      case Action::kRecordDataLoss:
        return OnCorruption(absl::DataLossError(text));
      case Action::kTakeNewId:
        return std::nullopt;
      case Action::kRestore:
        KVORUM_RETURN_IF_ERROR(join_->restore(PlaceToRestore(plan.record)));
        KVORUM_RETURN_IF_ERROR(
            prepared_.record->Update([](IdentityRecord& record) { record.is_restore_pending = false; }));
        return std::nullopt;
      case Action::kRepair:
        KVORUM_RETURN_IF_ERROR(AdvanceRepair(options_, *prepared_.record, ExtraPeers(), heard_.has_listened));
        return std::nullopt;
      case Action::kJoin:
        WarnOfUnusedBackup(plan.record);
        [[fallthrough]];
      case Action::kBootstrap:
        KVORUM_LOG(*options_.wal.logger, kInfo,
                   plan.action == Action::kBootstrap
                       ? "bootstrapping a new cluster: all listed machines have no data and agree on the "
                         "initial members"
                       : "joining an existing cluster, which has admitted this machine",
                   LogField::Id("cluster-id", plan.record.cluster.value()),
                   LogField::Id("local-member-id", plan.record.id.value()));
        break;
      case Action::kRestart:
      case Action::kForce:
      case Action::kResync:
      case Action::kStartByFlags:
        break;
    }
    if (const absl::Status opened = OpenLog(options_, plan, prepared_); !opened.ok())
      return OnCorruption(opened);
    return std::move(prepared_);
  }

 private:
  bool BeginsCluster(const Plan& plan) const {
    return plan.action == Action::kBootstrap || plan.action == Action::kRestore ||
           (plan.action == Action::kStartByFlags && !local_.has_log &&
            options_.initial_cluster_state == ClusterState::kNew);
  }

  /// Whether a response from the leader decides the start, so that an unreachable member causes no delay.
  bool IsPlainRestart() const {
    return !options_.force_new_cluster && local_.has_log && local_.record.history.is_committed() &&
           !local_.record.repair.is_pending();
  }

  /// Members call a missing machine once per election timeout.
  std::chrono::nanoseconds ListeningTime() const {
    const std::chrono::nanoseconds timeout = options_.election_timeout;
    const bool may_bootstrap = join_ != nullptr && local_.record.stage == IdentityRecord::Stage::kEmpty;
    return timeout + (may_bootstrap ? std::max(timeout, kConnectRetry) : timeout);
  }

  absl::StatusOr<std::optional<Prepared>> OnCorruption(const absl::Status& error) {
    if (!CallsForRepair(error) || options_.force_new_cluster || std::exchange(has_recorded_corruption_, true))
      return error;
    KVORUM_RETURN_IF_ERROR(RecordCorruption(options_, *prepared_.record, Repair::Cause::kLog, error));
    return std::nullopt;
  }

  /// An age such as "15m" counts from the start of the first machine, however long the others took.
  Place PlaceToRestore(const IdentityRecord& record) const {
    Place place = PlaceIn(record);
    const member::Terms& own = flags_.self.terms;
    place.restore_unix_seconds = own.restore_unix_seconds;
    for (const Heard::Reply& reply : heard_.replies) {
      if (!reply.greeting.ok()) continue;
      const member::Terms& other = reply.greeting->terms;
      if (other.restore_unix_seconds != 0 && other.RestoresSameAs(own))
        place.restore_unix_seconds = std::min(place.restore_unix_seconds, other.restore_unix_seconds);
    }
    return place;
  }

  /// The members of a cluster that was just restored still have the restore flags.
  void WarnOfUnusedBackup(const IdentityRecord& record) const {
    const member::Terms& own = flags_.self.terms;
    const auto has_restored = [&](const member::Greeting& peer) {
      return peer.cluster == record.cluster && peer.stage == member::Greeting::Stage::kRunning &&
             peer.terms.RestoresSameAs(own);
    };
    if (own.restore_place.empty() || heard_.Find(has_restored) != nullptr) return;
    KVORUM_LOG(*options_.wal.logger, kWarn,
               "ignoring --restore-from, because this machine joins a cluster that already has data. To "
               "restore, stop all machines and move their data directories away");
  }

  void ExchangeHandshakes() {
    // Answers name more machines, such as the leader.
    constexpr int kWaves = 3;
    flags_.self = join_->self;
    flags_.self.terms = join_->terms();
    flags_.list = join_->list();
    flags_.may_bootstrap = options_.initial_cluster_state != ClusterState::kExisting;
    flags_.is_init_requested = join_->greetings->is_init_requested();
    flags_.unused_id = MemberId(options_.entropy() | 1);
    heard_.find_archived = options_.find_archived;
    heard_.calls = join_->greetings->calls();
    for (int wave = 0; wave < kWaves; ++wave) {
      const std::vector<std::string> urls = HandshakeTargets(local_, flags_, heard_);
      if (urls.empty()) break;
      const member::Greeting own = Publish();
      const auto answers = std::make_shared<Answers<member::Greeting>>(urls.size(), options_);
      const MonotonicTime deadline = options_.wal.clock->Now() + options_.ask_timeout;
      for (size_t i = 0; i < urls.size(); ++i)
        options_.calls->Greet(urls[i], own, deadline, answers->Taker(i, answers));
      std::vector<absl::StatusOr<member::Greeting>> greetings = answers->Until(
          [&](const member::Greeting& peer) {
            const cluster::Member* const entry = own.SharesHistoryWith(peer) ? peer.Find(own.id) : nullptr;
            return IsPlainRestart() && !own.has_moved && peer.leader == peer.id && entry != nullptr &&
                   entry->peer_urls == own.profile.peer_urls;
          },
          [&](size_t i) { return std::ranges::contains(own.profile.peer_urls, urls[i]); });
      for (size_t i = 0; i < urls.size(); ++i)
        heard_.replies.push_back({.url = urls[i], .greeting = std::move(greetings[i])});
    }
    heard_.calls = join_->greetings->calls();
  }

  member::Greeting Publish() {
    member::Greeting own = GreetingOf(local_, flags_, heard_);
    prepared_.greeting = own;
    join_->greetings->Publish(own);
    return own;
  }

  absl::Status Save(const Plan& plan) {
    Env& env = *options_.wal.env;
    const IdentityRecord before = prepared_.record->Get();
    const bool is_mismatch = before.repair.is_mismatch && before.repair.stage <= Repair::Stage::kDecided;
    if (plan.record.stage == IdentityRecord::Stage::kLeaving &&
        before.stage != IdentityRecord::Stage::kLeaving) {
      if (is_mismatch ? before.repair.stage == Repair::Stage::kDetected : plan.record.is_forced_out)
        KVORUM_RETURN_IF_ERROR(AwaitRemovalOfMismatchedFiles(env, prepared_.layout));
      KVORUM_RETURN_IF_ERROR(RemoveAside(env, prepared_.layout));
      // The forced history uses the same revisions for other writes.
      if (plan.record.is_forced_out)
        KVORUM_RETURN_IF_ERROR(env.RemoveTree(prepared_.layout.member_dir + "/moments"));
    }
    const bool was_other_member = before.stage == IdentityRecord::Stage::kLeaving || join_ == nullptr;
    // A forced-out member may have the only copy of acknowledged writes, so only an operator removes its
    // files.
    const bool is_intact =
        is_mismatch || (before.is_forced_out && before.stage == IdentityRecord::Stage::kLeaving);
    if (plan.action == Action::kTakeNewId && was_other_member && (local_.has_log || local_.has_database))
      KVORUM_RETURN_IF_ERROR(
          SetAside(env, prepared_.layout, is_intact ? OldFiles::kMismatched : OldFiles::kKept));
    if (plan.record != before)
      KVORUM_RETURN_IF_ERROR(
          prepared_.record->Update([&plan](IdentityRecord& record) { record = plan.record; }));
    local_.record = plan.record;
    if (join_ != nullptr) Publish();
    return absl::OkStatus();
  }

  /// The addresses that a repair may query, besides those in the identity file.
  ClusterMap ExtraPeers() const {
    ClusterMap others = join_ == nullptr ? options_.initial_cluster : ClusterMap();
    others.erase(options_.name);
    for (const Heard::Reply& reply : heard_.replies) {
      if (reply.greeting.ok() && reply.greeting->id != local_.record.id) others[reply.url] = {reply.url};
    }
    return others;
  }

  ForceFlag& force_flag_;
  Witness& witness_;
  const Options& options_;
  bool& has_recorded_corruption_;
  const JoinOptions* const join_;
  Flags flags_;
  const std::chrono::nanoseconds waited_;
  Heard heard_;
  LocalState local_;
  Prepared prepared_;
};

}  // namespace

absl::StatusOr<Prepared> Start(const Options& options, Rest rest) {
  const std::chrono::nanoseconds timeout = options.election_timeout;
  const MonotonicTime began = options.wal.clock->Now();
  ForceFlag force_flag(options);
  Witness witness(&options);
  for (bool has_recorded_corruption = false;;) {
    const std::chrono::nanoseconds waited = options.wal.clock->Now() - began;
    absl::StatusOr<std::optional<Prepared>> result =
        Iteration(&force_flag, &witness, waited, &has_recorded_corruption).Run();
    if (result.ok()) {
      if (std::optional<Prepared>& prepared = *result) return *std::move(prepared);
      continue;
    }
    // Machines that are started together find each other quickly.
    if (!IsWaiting(result.status()) ||
        !rest(result.status(), std::clamp(waited / 4, timeout / 20, timeout / 2)))
      return result.status();
    has_recorded_corruption = false;
  }
}

absl::StatusOr<Prepared> Prepare(const Options& options) {
  Prepared prepared;
  prepared.forces = options.force_new_cluster;
  KVORUM_ASSIGN_OR_RETURN(const LocalState local, Inspect(options, prepared));
  const Plan plan{
      .action = local.record.repair.stage == Repair::Stage::kResyncing ? Action::kResync : Action::kRestart,
      .record = local.record};
  KVORUM_RETURN_IF_ERROR(OpenLog(options, plan, prepared));
  return prepared;
}

}  // namespace kvorum::bootstrap
