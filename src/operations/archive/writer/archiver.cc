#include "operations/archive/writer/archiver.h"

#include <algorithm>
#include <utility>

#include "base/planted_bug.h"
#include "base/status.h"
#include "operations/archive/writer/writers_target.h"

namespace kvorum::archive {
namespace {

using std::chrono::nanoseconds;
using std::chrono::seconds;

/// A follower starts to write if no member has written for this long.
constexpr seconds kTakeoverTimeout(15);
/// How many times the back-off after a failure doubles. The back-off stays below kTakeoverTimeout.
constexpr int kMaxDoublings = 3;
/// The longest wait at shutdown. The WAL keeps the remaining entries for the next start.
constexpr seconds kTimeToFinish(5);
/// Attempts at shutdown. Several are needed, because members that stop together interfere with each other.
constexpr int kTurnsToFinish = 3;
/// The number of objects that one list request returns.
constexpr size_t kObjectsPerRequest = 1000;
/// Ticks between a follower's write checks: five minutes by default.
constexpr int kTicksPerWriteCheck = 10;

}  // namespace

Archiver::Archiver(ArchiverOptions options, std::unique_ptr<Target> target)
    : options_(std::move(options)),
      target_(std::make_unique<RetryLimitTarget>(std::move(target))),
      log_(&options_),
      state_(options_.clock, options_.metrics),
      timeline_(&options_, target_.get(), &log_, &state_),
      confirmer_(&options_) {}

void Archiver::Start() {
  options_.executor->Post([this] {
    waiting_since_ = options_.clock->Now();
    Turn();
  });
}

void Archiver::Finish() {
  finishing_.store(true);
  target_->GiveUpAfter(kTimeToFinish);
  options_.executor->Post([this] {
    ForgetWriteCheck();
    if (IsPlanted(PlantedBug::kStopLeavesArchive) && !options_.is_leader()) return;
    for (int turn = 0; turn < kTurnsToFinish && (turn == 0 || IsBehind()); ++turn) {
      resume_at_ = {};
      Report(Work());
    }
    // A member that has written lists the archive once more, to check that everything is still there.
    if (role_ != Role::kReader && !IsBehind()) {
      phase_ = Lost();
      const absl::Status listed = Work();
      if (absl::IsCancelled(listed)) {
        KVORUM_LOG(*options_.logger, kWarn,
                   "the latest changes are archived, but there was no time to check the rest of the archive "
                   "before stopping");
        return;
      }
      Report(listed);
    }
    if (log_.last().index == 0 || (!IsBehind() && status().restorable)) return;
    KVORUM_LOG(*options_.logger, kWarn,
               "stopping, although the latest changes may not be archived; they remain in this member's WAL",
               {"archived-index", state_.position()}, {"applied-index", log_.last().index});
  });
}

void Archiver::Take(std::span<const raft::Entry> entries, int64_t revision) {
  if (entries.empty()) return;
  log_.Take(entries, revision);
  state_.FallBehind();
}

void Archiver::Skip(const RecentLog::State& state) {
  log_.Skip(state);
  state_.FallBehind();
}

// ---- A turn.

void Archiver::Turn() {
  if (finishing_.load()) return;
  if (options_.clock->Now() >= resume_at_) Report(Work());
  log_.Purge();
  options_.executor->PostAfter(kTurnInterval, [this] { Turn(); });
}

absl::Status Archiver::Work() {
  const uint64_t taken = log_.last().index;
  if (taken == 0) return absl::OkStatus();
  const MonotonicTime now = options_.clock->Now();
  UpdateRole();
  if (Is<Beginning>()) phase_ = Lost();  // the copy of the state did not arrive
  if (Is<Following>()) KVORUM_RETURN_IF_ERROR(Enter(Follow()));
  if (Is<Lost>() && (role_ == Role::kLeader || ShouldPoll() || now >= std::get<Lost>(phase_).until))
    KVORUM_RETURN_IF_ERROR(Enter(List()));
  if (Is<Surveying>()) KVORUM_RETURN_IF_ERROR(Enter(Evaluate(std::get<Surveying>(std::move(phase_)))));
  if (Is<Writing>()) KVORUM_RETURN_IF_ERROR(Enter(Write()));
  if (state_.position() >= taken) {  // any later entries arrived during this turn
    state_.CatchUp(std::nullopt);
    if (IsBehind()) state_.CatchUp(now);
  } else if (state_.position() >= milestone_.index && milestone_.index != 0) {
    // Under constant writes, a member that only reads the archive's head never sees all of its own log there.
    state_.CatchUp(milestone_.time);
  }
  if (state_.position() >= milestone_.index) milestone_ = {.index = taken, .time = now};
  return absl::OkStatus();
}

void Archiver::UpdateRole() {
  if (finishing_.load() || options_.is_leader() == (role_ == Role::kLeader)) return;
  role_ = role_ == Role::kLeader ? Role::kReader : Role::kLeader;
  // The previous leader may have written since this member last read the archive.
  if (role_ == Role::kLeader) phase_ = Lost();
  if (Is<Writing>()) phase_ = Following();
}

absl::Status Archiver::Enter(absl::StatusOr<Phase> step) {
  absl::Status status = step.status();
  phase_ = status.ok() ? *std::move(step) : Lost();
  if (Is<Writing>() && role_ == Role::kReader) role_ = Role::kFallbackWriter;
  if (Is<Writing>()) ForgetWriteCheck();  // real writes take its place
  return status;
}

void Archiver::Report(const absl::Status& status) {
  if (absl::IsAborted(status)) return;
  // While a copy of the state is pending, nothing has shown yet that writing works.
  const bool is_done = options_.clock->Now() >= resume_at_;
  if (!status.ok()) {
    // The other members may have failed to reach the archive too, so restart the wait for them.
    waiting_since_ = options_.clock->Now();
    resume_at_ = waiting_since_ + kTurnInterval * (1 << std::min(failures_, kMaxDoublings));
    state_.SetError(status);
    if (failures_++ > 0) return;
    KVORUM_LOG(*options_.logger, kError, "cannot write to the archive; trying again", {"error", status});
  } else if (failures_ > 0 && is_done && (Is<Following>() || (Is<Writing>() && timeline_.IsHeadStored()))) {
    failures_ = 0;
    state_.SetError(status);
    KVORUM_LOG(*options_.logger, kInfo, "writing to the archive has resumed",
               {"archived-index", state_.position()});
  }
}

nanoseconds Archiver::StallDuration() const {
  return std::min<nanoseconds>(state_.lag(),
                               options_.clock->Now() - std::max(waiting_since_, timeline_.advanced()));
}

bool Archiver::ShouldWrite() const {
  return role_ != Role::kReader || StallDuration() >= kTakeoverTimeout || (finishing_.load() && IsBehind());
}

bool Archiver::ShouldPoll() const {
  if (finishing_.load()) return IsBehind();
  return options_.clock->Now() >=
         last_poll_ + (IsBehind() ? nanoseconds(kHeadInterval) : 2 * options_.tick());
}

bool Archiver::AcceptsGap() const { return options_.is_alone() || StallDuration() >= 2 * kTakeoverTimeout; }

absl::Status Archiver::CheckNotStopping() const {
  return finishing_.load() ? absl::AbortedError("the member is stopping") : absl::OkStatus();
}

// ---- The phases.

absl::StatusOr<Archiver::Phase> Archiver::Follow() {
  const bool checks = options_.may_lead && !finishing_.load() && options_.clock->Now() >= next_write_check_;
  if (ShouldPoll() || checks) {
    KVORUM_ASSIGN_OR_RETURN(const OwnTimeline::Head head, timeline_.FollowHead());
    last_poll_ = options_.clock->Now();
    if (checks) next_write_check_ = last_poll_ + kHeadInterval;
    // The head shows that the archive's volume is mounted.
    if (checks && (head == OwnTimeline::Head::kSame || head == OwnTimeline::Head::kMoved)) CheckWriting();
    if (head == OwnTimeline::Head::kMoved) confirmer_.Drop();
    const bool lags = state_.lag() > nanoseconds(0);
    // Without a head, only listings show how far the archived log reaches. If the log makes no progress, the
    // other members may have continued in another timeline.
    const bool is_stale = lags ? head == OwnTimeline::Head::kNone || StallDuration() >= 2 * kHeadInterval
                               : last_poll_ >= next_listing_;
    if (head == OwnTimeline::Head::kUnexpected || (head != OwnTimeline::Head::kMoved && is_stale))
      return Lost();
  }
  return ShouldWrite() ? Phase(Lost()) : Following();
}

void Archiver::CheckWriting() {
  const absl::Status status = timeline_.WriteProbe();
  const bool had_failed = state_.ExchangeWriteCheck(status);
  // After a failure, the next check follows soon, so that a repair shows.
  if (status.ok()) next_write_check_ = options_.clock->Now() + kTicksPerWriteCheck * options_.tick();
  if (status.ok() && had_failed)
    KVORUM_LOG(*options_.logger, kInfo, "this member can write to the archive again");
  if (status.ok() || had_failed) return;
  KVORUM_LOG(*options_.logger, kWarn, "this member could not write the archive as the leader",
             {"error", status});
}

void Archiver::ForgetWriteCheck() {
  state_.ExchangeWriteCheck(absl::OkStatus());
  next_write_check_ = {};
}

absl::StatusOr<Archiver::Phase> Archiver::List() {
  const MonotonicTime now = options_.clock->Now();
  const bool is_expected =
      options_.expects_archive();  // before listing, so that the listing includes that archive
  KVORUM_ASSIGN_OR_RETURN(
      Survey survey,
      Survey::Begin(target_.get(), &log_,
                    {.cluster = options_.cluster,
                     .origin = options_.origin,
                     .history = options_.history(),
                     .writes = ShouldWrite() && !finishing_.load(),
                     .has_quorum = confirmer_.last().unix_ms > options_.now_ms() - options_.silent_ms(),
                     .is_alone = options_.is_alone(),
                     .now_ms = options_.now_ms()}));
  last_poll_ = now;
  if (is_expected) KVORUM_RETURN_IF_ERROR(survey.CheckExists(options_.place));
  // Space out the listings so that they cost about one request a minute, however large the archive is.
  next_listing_ =
      now + options_.tick() * static_cast<int64_t>(4 + 2 * (survey.objects() / kObjectsPerRequest));
  if (std::exchange(listed_bytes_, survey.bytes()) != survey.bytes()) waiting_since_ = now;
  return Surveying{
      .survey = std::move(survey),
      .rounds = confirmer_.rounds(),
      .had_quorum = confirmer_.last().unix_ms > options_.now_ms() - Milliseconds(4 * kTakeoverTimeout)};
}

absl::StatusOr<Archiver::Phase> Archiver::Evaluate(Surveying surveying) {
  Survey& survey = surveying.survey;
  const uint64_t committed = confirmer_.last().round > surveying.rounds ? confirmer_.last().index : 0;
  KVORUM_ASSIGN_OR_RETURN(const Survey::Verdict verdict, survey.Evaluate(committed));
  const auto wait = [&]() -> Phase {
    const MonotonicTime now = options_.clock->Now();
    if (committed == 0 && !finishing_.load()) confirmer_.Request();
    if (!surveying.until) surveying.until = now + kTakeoverTimeout;
    return committed != 0 || now < *surveying.until ? Phase(std::move(surveying)) : Lost();
  };
  if (verdict == Survey::Verdict::kNeedsCommitIndex || verdict == Survey::Verdict::kLagging) return wait();
  if (verdict == Survey::Verdict::kOwn) {
    if (timeline_.HasNewHead(survey.timeline())) {
      if (role_ == Role::kFallbackWriter) role_ = Role::kReader;
      confirmer_.Drop();
    }
    KVORUM_RETURN_IF_ERROR(timeline_.Adopt(std::move(survey.timeline()), survey.end(), ShouldWrite()));
    return ShouldWrite() ? Phase(Writing()) : Following();
  }
  state_.ClearRange();
  state_.FallBehind();
  if (verdict == Survey::Verdict::kNone) state_.SetPosition(0);
  const bool begins = !finishing_.load() && (role_ == Role::kLeader || StallDuration() >= kTakeoverTimeout) &&
                      (verdict == Survey::Verdict::kNone || AcceptsGap());
  // An empty archive is cheap to list, and its first base backup may arrive soon.
  if (!begins) return Lost{.until = survey.objects() == 0 ? MonotonicTime() : next_listing_};
  // Without a quorum, this member may be the remnant of an abandoned cluster.
  if (survey.has_timelines() && committed == 0) return wait();
  if (survey.has_timelines() && role_ != Role::kLeader && !surveying.had_quorum) {
    waiting_since_ = options_.clock->Now();  // give the new leader time to write first
    return Lost{.until = next_listing_};
  }
  KVORUM_ASSIGN_OR_RETURN(Timeline next, survey.Fork());
  RequestStateCopy();
  return Beginning{.next = std::move(next)};
}

absl::StatusOr<Archiver::Phase> Archiver::Write() {
  // Upkeep comes first, because pruning frees space if the storage is full.
  if (!finishing_.load()) KVORUM_RETURN_IF_ERROR(timeline_.RunUpkeep([this] { return CheckNotStopping(); }));
  KVORUM_ASSIGN_OR_RETURN(const bool has_entries, timeline_.WriteLog());
  // Another member may have the entries that this one lacks. A listing shows whether it has archived them.
  if (!has_entries) next_listing_ = std::min(next_listing_, options_.clock->Now() + kHeadInterval);
  KVORUM_ASSIGN_OR_RETURN(Phase phase, WriteHead());
  if (!std::holds_alternative<Writing>(phase) || finishing_.load()) return phase;
  if (timeline_.WantsBase() || (!has_entries && AcceptsGap())) {
    RequestStateCopy();
    return phase;
  }
  // Only a listing reveals objects that have disappeared or never arrived.
  return options_.clock->Now() >= next_listing_ ? Lost() : std::move(phase);
}

absl::StatusOr<Archiver::Phase> Archiver::WriteHead() {
  const MonotonicTime now = options_.clock->Now();
  const bool is_last = finishing_.load();
  if (!is_last && now + kTurnInterval >= timeline_.HeadDue()) confirmer_.Request();
  if (!is_last && now < timeline_.HeadDue()) return Writing();
  last_poll_ = now;
  KVORUM_ASSIGN_OR_RETURN(const bool is_written,
                          timeline_.WriteHead(confirmer_.last(), is_last && options_.is_alone()));
  if (!is_written) return Lost();
  if (!is_last) options_.remember_archive();
  return Writing();
}

void Archiver::RequestStateCopy() {
  // Pause writing, so that the entries from which the copy's link is computed stay in memory.
  resume_at_ = options_.clock->Now() + kTakeoverTimeout;
  options_.copy_state([this](member::StateCopy copy) {
    options_.executor->Post([this, copy = std::move(copy)]() mutable {
      if (!Is<Beginning>() && !Is<Writing>()) return;
      resume_at_ = {};
      Report(Enter(AddBase(std::move(copy))));
    });
  });
}

absl::StatusOr<Archiver::Phase> Archiver::AddBase(member::StateCopy copy) {
  const Link link = timeline_.LinkOf(copy);
  std::optional<Timeline> next;
  if (Is<Beginning>()) next = std::move(std::get<Beginning>(phase_).next);
  // Archive the pending entries first: entries that the base backup covers are not written afterwards.
  if (!next) KVORUM_RETURN_IF_ERROR(timeline_.WriteLog().status());
  if (next) next_listing_ = {};  // another member may also have started a timeline
  const bool continues = !next && timeline_.end() >= link.index;
  if (!next && !continues) {
    if (!AcceptsGap() || log_.last().index < link.index) return Writing();
    KVORUM_LOG(*options_.logger, kWarn,
               "the archive will have a gap: the WAL no longer contains the next entries to archive",
               {"archived-index", timeline_.end()});
  }
  // A large base backup is slow, so keep archiving the log between its parts.
  KVORUM_RETURN_IF_ERROR(timeline_.AddBase(std::move(copy), link, std::move(next), [&]() -> absl::Status {
    log_.Purge();
    if (!continues) return absl::OkStatus();
    KVORUM_RETURN_IF_ERROR(CheckNotStopping());
    return timeline_.WriteLog().status();
  }));
  return WriteHead();
}

}  // namespace kvorum::archive
