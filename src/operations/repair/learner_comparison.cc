#include "operations/repair/learner_comparison.h"

#include <algorithm>
#include <utility>

#include "operations/repair/shadow_evidence.h"

namespace kvorum::repair {
namespace {

using recovery::HashVerdict;
using enum HashVerdict::Kind;

constexpr std::chrono::seconds kIntervalAfterSkip(10);
/// After so many hashes in vain, further attempts are as rare as comparisons.
constexpr int kMaxSkippedHashes = 3;
constexpr std::chrono::seconds kHashTimeout(60);
constexpr int kMaxLaggingAnswers = 20;

/// A voter's time for one hash, before any has been measured: one second for each GB.
std::chrono::nanoseconds EstimateCost(int64_t database_bytes) {
  return std::chrono::nanoseconds(database_bytes);
}

recovery::KvHash KvHashOf(const mvcc::HashResult& result) {
  return {result.hash, result.revision, {result.current_revision, result.compact_revision}};
}

absl::StatusOr<recovery::KvHash> KvHashOf(const absl::StatusOr<mvcc::HashResult>& answer) {
  if (answer.ok()) return KvHashOf(*answer);
  return answer.status() == mvcc::CompactedError() ? absl::OutOfRangeError(answer.status().message())
                                                   : absl::UnavailableError(answer.status().message());
}

}  // namespace

LearnerComparison::LearnerComparison(const Options& options, const Parts& parts, ShadowEvidence* evidence)
    : parts_(parts),
      member_(*parts.member),
      evidence_(evidence),
      interval_(options.corrupt_check_time),
      differs_gauge_(parts.metrics->NewGauge("kvorum_server_differs_from_voter",
                                             "Whether this learner's keys differed from an etcd voter's in "
                                             "the last comparison, or this shadow's in "
                                             "any comparison.")),
      make_due_(
          parts.scheduler->Add(maintenance::Lane::kHashes, std::bind_front(&LearnerComparison::Run, this))) {
  Publish(evidence != nullptr && evidence->has_differed());
  if (parts.calls != nullptr) parts.scheduler->Every(member_.options().election_timeout, [this] { Tick(); });
}

void LearnerComparison::Tick() {
  const member::MemberStatus status = member_.status();
  if (!status.ready || (status.role == cluster::Role::kVoter && evidence_ == nullptr && !differs_)) return;
  // This pause also bounds the cost of a crash loop.
  if (!due_at_)
    due_at_ = now() + recovery::PauseAfter(EstimateCost(member_.database().sizes().in_use_bytes), {});
  if (member_.beside_etcd().hold.is_refusing()) return;
  // A snapshot may have ended the difference.
  const uint64_t snapshot_index = member_.beside_etcd().trace.events().snapshot_index;
  if (due_at_ != MonotonicTime::max() && std::exchange(snapshot_index_, snapshot_index) != snapshot_index &&
      differs_ && evidence_ == nullptr)
    due_at_ = now();
  if (now() < due_at_) return;
  if (!recovery::ComparesWithVoters(member_.health().Current())) return Publish(false);
  due_at_ = MonotonicTime::max();
  make_due_();
}

void LearnerComparison::Run(maintenance::Scheduler::Done done) {
  round_ = {.done = std::move(done)};
  // A member that applies nothing would compare the same old revision again and again.
  member_.reads().Confirm(MonotonicTime::max(), [this](const absl::Status& read) {
    parts_.executor->Post([this, read] {
      if (read.ok()) return ChooseVoter();
      End({kSkipped, "this member has no leader, or cannot catch up: " + std::string(read.message())});
    });
  });
}

void LearnerComparison::ChooseVoter() {
  member_.health().Poll(member_.options().election_timeout, std::nullopt, [this] {
    const health::ClusterHealth health = member_.health().Current();
    const health::MemberHealth* const voter = recovery::ChooseVoter(health, previous_voter_);
    if (voter == nullptr) return End({kSkipped, "no voter responds"});
    round_.voter = static_cast<const cluster::Member&>(*voter);
    previous_voter_ = voter->id;
    HashOwn(0, [this] { AskVoter(); });
  });
}

void LearnerComparison::HashOwn(int64_t revision, std::function<void()> then) {
  const bool had_keys = member_.condition().key_count > 0;
  member_.database().HashKv(revision,
                            [this, had_keys, then = std::move(then)](absl::StatusOr<mvcc::HashResult> own) {
                              parts_.executor->Post([this, had_keys, then, own = std::move(own)] {
                                if (!own.ok()) return End({kSkipped, std::string(own.status().message())});
                                round_.own = KvHashOf(*own);
                                round_.own.has_live_keys = had_keys && member_.condition().key_count > 0;
                                then();
                              });
                            });
}

void LearnerComparison::AskVoter() {
  // For the compacted revision itself, etcd returns an error or an older hash. 0 is the current revision.
  const bool wants_current =
      round_.own.revision == round_.own.store.compacted || round_.lagging_answers >= kMaxLaggingAnswers;
  const int64_t revision = wants_current ? 0 : round_.own.revision;
  parts_.calls->HashKv(round_.voter.peer_urls, member_.cluster_id(), revision, now() + kHashTimeout,
                       [this, asked_at = now()](absl::StatusOr<mvcc::HashResult> answer) {
                         parts_.executor->Post([this, asked_at, answer = std::move(answer)] {
                           if (answer.ok() || absl::IsDeadlineExceeded(answer.status()))
                             round_.cost += now() - asked_at;
                           OnAnswer(answer);
                         });
                       });
}

void LearnerComparison::OnAnswer(const absl::StatusOr<mvcc::HashResult>& answer) {
  if (answer.status() == mvcc::FutureRevisionError() && round_.lagging_answers++ < kMaxLaggingAnswers) {
    parts_.executor->PostAfter(member_.options().heartbeat_interval, [this] { AskVoter(); });
    return;
  }
  // The voter does not reach the local revision, which may be wrong. The voter's revision can be compared.
  if (answer.ok() && round_.lagging_answers >= kMaxLaggingAnswers)
    return HashOwn(answer->revision, [this, answer] { Compare(answer); });
  Compare(answer);
}

void LearnerComparison::Compare(const absl::StatusOr<mvcc::HashResult>& answer) {
  member_.reads().Confirm(MonotonicTime::max(), [this, voter = KvHashOf(answer)](const absl::Status& read) {
    parts_.executor->Post([this, voter, is_confirmed = read.ok()] {
      const recovery::Revisions store{member_.current_revision(), member_.database().compact_revision()};
      Judge(recovery::JudgeVoterHash(round_.own, voter, is_confirmed ? std::optional(store) : std::nullopt));
    });
  });
}

void LearnerComparison::Judge(const HashVerdict& verdict) {
  // Only an equal second answer refutes a difference. After a skip, a compaction may have removed the
  // evidence.
  if (round_.difference) return End(verdict.kind == kSkipped ? *round_.difference : verdict);
  if (verdict.kind != kDifferent) return End(verdict);
  round_.difference = verdict;
  parts_.executor->PostAfter(member_.options().election_timeout, [this] { AskVoter(); });
}

void LearnerComparison::End(const HashVerdict& verdict) {
  if (verdict.kind == kDifferent) {
    KVORUM_LOG(*parts_.logger, kError, "hash mismatch: this member's keys differ from a voter's",
               {"revision", round_.own.revision}, LogField::Id("remote-member-id", round_.voter.id.value()),
               {"detail", verdict.detail});
  }
  if (evidence_ != nullptr) evidence_->AddComparison(verdict, round_.own.revision, round_.voter.id);
  if (verdict.kind != kSkipped)
    Publish(evidence_ != nullptr ? evidence_->has_differed() : verdict.kind == kDifferent);
  const bool has_hashed = round_.cost.count() > 0;
  skipped_hashes_ = verdict.kind == kSkipped ? skipped_hashes_ + (has_hashed ? 1 : 0) : 0;
  std::chrono::nanoseconds interval =
      interval_.count() > 0 ? interval_ : recovery::DefaultInterval(round_.cost);
  if (verdict.kind == kSkipped && (!has_hashed || skipped_hashes_ <= kMaxSkippedHashes))
    interval = std::min<std::chrono::nanoseconds>(interval, kIntervalAfterSkip);
  due_at_ = now() + recovery::PauseAfter(round_.cost, interval);
  std::exchange(round_.done, nullptr)();
}

void LearnerComparison::Publish(bool differs) {
  if (std::exchange(differs_, differs) == differs) return;
  differs_gauge_.Set(differs ? 1 : 0);
  parts_.Publish(&health::Integrity::differs_from_voter, differs);
}

}  // namespace kvorum::repair
