#include "operations/maintenance/autopilot.h"

#include <utility>

#include "node/member/errors.h"

namespace kvorum::maintenance {
namespace {

raft::ConfChangeType ChangeFor(Step::Kind kind) {
  switch (kind) {
    case Step::Kind::kReaddress:
      return raft::ConfChangeType::kUpdateNode;
    case Step::Kind::kPromote:
      return raft::ConfChangeType::kAddNode;
    case Step::Kind::kRemove:
      return raft::ConfChangeType::kRemoveNode;
    default:
      return raft::ConfChangeType::kAddLearnerNode;
  }
}

}  // namespace

void Autopilot::Run(Scheduler::Done done) {
  const MonotonicTime began = executor_.clock().Now();
  const health::ClusterHealth health = member_.health().Current();
  if (!health.local.leading_for) return done();
  const Tracks tracks = tracker_.Update(health, began);
  const std::vector<cluster::Member> applicants =
      handshakes_ == nullptr ? std::vector<cluster::Member>() : handshakes_->Applicants();
  const Situation situation{
      .health = health, .tracks = tracks, .applicants = applicants, .options = options_};
  Decision decision = DecideMembership(situation);
  // This member may have been started without --join, and may not have published that yet.
  if (handshakes_ == nullptr || health.local.report.is_starting) decision.step.reset();
  if (handshakes_ != nullptr && decision.waits_for.empty()) decision.waits_for = handshakes_->Warning();
  if (!decision.step) decision.step = DecideLeader(situation);
  member_.notices().SetActivity(health::NoticeBoard::Topic::kMembers,
                                decision.step ? Describe(*decision.step) : decision.waits_for);
  const std::optional<Intent> intent = std::exchange(intent_, std::nullopt);
  if (!decision.step) return done();
  const Step& step = *decision.step;
  if (step.kind == Step::Kind::kPromote || step.kind == Step::Kind::kDemote) {
    const uint64_t term = health.local.report.term;
    if (!intent || intent->kind != step.kind || intent->id != step.member.id || intent->term != term)
      return Announce(step, term, std::move(done));
    if (!IsSafe(health, step, began - intent->written_at)) {
      intent_ = intent;
      return done();
    }
  }
  Execute(step, health.local.report.applied_index, std::move(done));
}

void Autopilot::Announce(const Step& step, uint64_t term, Scheduler::Done done) {
  const Intent intent{.kind = step.kind, .id = step.member.id, .term = term};
  member_.writes().ProposeControl(
      {}, member::Leader::kThisMember,
      [this, intent, done = std::move(done)](const apply::Result& result) mutable {
        if (!result.status.ok()) return done();
        executor_.Post([this, intent, done = std::move(done)]() mutable {
          intent_.emplace(intent).written_at = executor_.clock().Now();
          done();
        });
      });
}

void Autopilot::Execute(const Step& step, uint64_t decided_at, Scheduler::Done done) {
  const MemberId id = step.member.id;
  KVORUM_LOG(logger_, kInfo, "autopilot step", {"step", Describe(step)},
             LogField::Id("member-id", id.value()));
  auto end = [this, text = Describe(step), done = std::move(done)](const absl::Status& status) mutable {
    if (status.ok()) return done();
    if (status != member::StoppedError())
      KVORUM_LOG(logger_, kWarn, "autopilot step failed", {"step", text}, {"error", status});
    // A leadership transfer blocks writes, so give writes the same amount of time before the next step.
    executor_.Post([this, done = std::move(done)]() mutable {
      scheduler_.Pause(Lane::kMembers, 2 * member_.options().election_timeout);
      done();
    });
  };
  if (step.kind == Step::Kind::kTransferLeadership) {
    tracker_.ResetSteady(id);
    return member_.membership().MoveLeader(
        id, executor_.clock().Now() + 2 * member_.options().election_timeout, std::move(end));
  }
  member_.membership().ChangeAsLeader(
      ChangeFor(step.kind), step.member, decided_at,
      [end = std::move(end)](const absl::StatusOr<std::vector<cluster::Member>>& members) mutable {
        end(members.status());
      });
}

}  // namespace kvorum::maintenance
