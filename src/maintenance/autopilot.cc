#include "maintenance/autopilot.h"

#include <utility>

#include "member/errors.h"

namespace kvorum::maintenance {
namespace {

constexpr uint64_t kTicksPerPoll = 4;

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

void Autopilot::Tick() {
  const member::MemberStatus status = member_.status();
  tracker_.Sample(executor_.clock().Now(), status.committed_index);
  if (greeter_ != nullptr && status.is_leader && ++ticks_ % kTicksPerPoll == 0) member_.health().PollSoon();
}

void Autopilot::Run(TaskRunner::Done done) {
  const health::ClusterHealth health = member_.health().Current();
  if (!health.local.leading_for) return done();
  const Tracks tracks = tracker_.Update(health, executor_.clock().Now());
  const std::vector<cluster::Member> applicants =
      greeter_ == nullptr ? std::vector<cluster::Member>() : greeter_->Applicants();
  const Situation situation{
      .health = health, .tracks = tracks, .applicants = applicants, .options = options_};
  Decision decision = DecideMembership(situation);
  // It may have been started without --join, and not have said so yet.
  if (greeter_ == nullptr || health.local.report.is_starting) decision.step.reset();
  if (greeter_ != nullptr && decision.waits_for.empty()) decision.waits_for = greeter_->Warning();
  if (!decision.step) decision.step = DecideLeader(situation);
  member_.health().SetActivity(health::HealthPoller::Topic::kMembers,
                               decision.step ? Describe(*decision.step) : decision.waits_for);
  decision.step ? Carry(*decision.step, health.local.report.applied_index, std::move(done)) : done();
}

void Autopilot::Carry(const Step& step, uint64_t decided_at, TaskRunner::Done done) {
  const MemberId id = step.member.id;
  KVORUM_LOG(logger_, kInfo, "automatic step", {"step", Describe(step)},
             LogField::Id("member-id", id.value()));
  auto end = [this, text = Describe(step), done = std::move(done)](const absl::Status& status) mutable {
    if (status.ok()) return done();
    if (status != member::StoppedError())
      KVORUM_LOG(logger_, kWarn, "automatic step failed", {"step", text},
                 {"error", std::string(status.message())});
    // Writes wait during a handover, so they get as much time before the next.
    executor_.PostAfter(2 * member_.options().election_timeout, std::move(done));
  };
  if (step.kind == Step::Kind::kHandOver) {
    tracker_.Distrust(id);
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
