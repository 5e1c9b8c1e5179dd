#include "operations/repair/comparison.h"

#include <algorithm>
#include <utility>

#include "base/status_tag.h"
#include "node/recovery/hashes.h"

namespace kvorum::repair {
namespace {

/// Other members may take this multiple of this member's time to compute their hashes.
constexpr int kHashTimeoutFactor = 5;
/// Frequent compactions must not keep a member from serving for ever.
constexpr int kMaxInconclusiveRounds = 10;
/// As etcd logs it.
constexpr std::string_view kCompactionChecked = "finished compaction hash check";

}  // namespace

Comparison::Comparison(const Options& options, const Parts& parts, Outcomes outcomes)
    : parts_(parts),
      member_(*parts.member),
      outcomes_(std::move(outcomes)),
      raises_alarm_(options.corrupt_check_time.count() > 0 || options.compact_hash_check_time.count() > 0),
      mismatch_gauge_(parts.metrics->NewGauge(
          "kvorum_server_hash_disputed",
          "Whether this member's hash differs from another voter's, with no majority for either hash.")),
      make_due_(parts.scheduler->Add(maintenance::Lane::kHashes, std::bind_front(&Comparison::Run, this))),
      checked_compaction_(member_.database().compact_revision()) {
  parts.scheduler->Every(member_.options().election_timeout, [this] { Tick(); });
  parts.scheduler->Every(options.corrupt_check_time, [this] { RequestRound(); });
  parts.scheduler->Every(options.compact_hash_check_time, [this] { CheckCompaction(); });
}

void Comparison::CheckCompaction() {
  const int64_t compacted = member_.database().compact_revision();
  if (std::exchange(checked_compaction_, compacted) != compacted) {
    checks_compaction_ = true;
    return RequestRound();
  }
  if (member_.status().is_leader && parts_.scheduler->IsFree(maintenance::Lane::kHashes))
    KVORUM_LOG(*parts_.logger, kInfo, kCompactionChecked, {"number-of-hashes-checked", uint64_t{0}});
}

void Comparison::AfterScrub() {
  if (member_.applied_index() != agreed_index_) RequestRound();
}

void Comparison::BeforeServing(absl::AnyInvocable<void()> ready) {
  ready_ = std::move(ready);
  is_requested_ = true;
  make_due_();
}

void Comparison::RequestRound() {
  // The check before serving ends only when no further round is wanted.
  if (std::exchange(peer_has_requested_, false) || !member_.status().ready || ready_ != nullptr) return;
  is_requested_ = true;
  make_due_();
}

void Comparison::Tick() {
  const std::vector<health::Digest> digests = member_.condition().digests;
  if (!digests.empty() && digests.back().index > judged_index_) make_due_();
  if (!mismatched_voters_.empty() || judged_index_ == 0) ReviewMismatches();
}

void Comparison::ReviewMismatches() {
  const health::ClusterHealth health = member_.health().Current();
  for (const health::MemberHealth& member : health.members) {
    // This member may have been the other side of that mismatch before restarting.
    if (judged_index_ != 0 || member.id == member_.id() || !member.report ||
        !member.report->integrity.has_hash_mismatch)
      continue;
    mismatched_voters_[member.id] = member.report->repair.count;
  }
  if (judged_index_ == 0 && !mismatched_voters_.empty()) RequestRound();
  // A member that is merely down still has the mismatched data.
  std::erase_if(mismatched_voters_, [&health](const auto& voter) {
    const health::MemberHealth* const member = health.Find(voter.first);
    if (member == nullptr || !member->votes()) return true;
    return member->report && member->report->log &&
           (member->report->log->is_refilling || member->report->repair.count != voter.second);
  });
  PublishMismatch();
}

void Comparison::Run(maintenance::Scheduler::Done done) {
  round_ = {.done = std::move(done), .began = now(), .from_index = judged_index_ + 1};
  if (std::exchange(is_requested_, false)) return ProposeDigest();
  const std::vector<health::Digest> digests = member_.condition().digests;
  peer_has_requested_ = peer_has_requested_ || (!digests.empty() && digests.back().index > judged_index_);
  AwaitOwn();
}

void Comparison::ProposeDigest() {
  // A database that comes from etcd does not say which members run Kvorum, but their reports do.
  const auto could_answer = [this](const health::MemberHealth& member) {
    return member.id != member_.id() && (member.is_kvorum || recovery::TakesPartInComparison(member));
  };
  round_.is_inconclusive = std::ranges::any_of(member_.health().Current().members, could_answer);
  if (!round_.is_inconclusive) return End();
  member_.writes().ProposeControl(
      apply::DigestRequest(), member::Leader::kAny, [this](const apply::Result& result) {
        parts_.executor->Post([this, index = result.status.ok() ? result.index : 0] {
          round_.from_index = index;
          index == 0 ? End() : AwaitOwn();
        });
      });
}

void Comparison::AwaitOwn() {
  const member::Condition own = member_.condition();
  if (own.digests.empty() || own.digests.back().index < round_.from_index)
    return own.is_hashing ? RetryLater([this] { AwaitOwn(); }) : End();
  AwaitOthers(own.digests.back(),
              now() + member_.options().request_timeout() + kHashTimeoutFactor * (now() - round_.began));
}

void Comparison::AwaitOthers(health::Digest own, MonotonicTime deadline) {
  member_.health().Poll(member_.options().election_timeout, std::nullopt, [this, own, deadline] {
    const health::ClusterHealth health = member_.health().Current();
    const auto is_at_work = [&own](const health::MemberHealth& member) {
      return member.report && !member.report->is_starting && !recovery::HashAt(member, own.index) &&
             (member.report->is_hashing || member.report->applied_index < own.index);
    };
    if (now() >= deadline || std::ranges::none_of(health.members, is_at_work)) return Judge(health, own);
    RetryLater([this, own, deadline] { AwaitOthers(own, deadline); });
  });
}

void Comparison::Judge(const health::ClusterHealth& health, const health::Digest& own) {
  const recovery::DigestVerdict verdict = recovery::JudgeDigest(health, own);
  judged_index_ = agreed_index_ = own.index;
  const auto other_has_hashed = [&](const health::MemberHealth& member) {
    return member.id != member_.id() && recovery::HashAt(member, own.index);
  };
  const auto other_could = [this](const health::MemberHealth& member) {
    return member.id != member_.id() && member.answers && recovery::TakesPartInComparison(member);
  };
  round_.is_inconclusive = std::ranges::none_of(health.members, other_has_hashed) &&
                           std::ranges::any_of(health.members, other_could);
  for (const health::MemberHealth& member : health.members) {
    const std::optional<uint32_t> hash = recovery::HashAt(member, own.index);
    if (hash == own.hash) mismatched_voters_.erase(member.id);
    if (hash != own.hash && recovery::TakesPartInComparison(member)) agreed_index_ = 0;
    if (hash.value_or(own.hash) == own.hash) continue;
    if (member.votes()) mismatched_voters_[member.id] = member.report->repair.count;
    KVORUM_LOG(*parts_.logger, kError, "hash mismatch: another member's data differs from this member's",
               {"index", own.index}, LogField::Id("remote-member-id", member.id.value()),
               {"local-member-hash", uint64_t{own.hash}}, {"remote-member-hash", uint64_t{*hash}});
  }
  if (verdict.is_backed) mismatched_voters_.clear();
  PublishMismatch();
  if (verdict.is_confirmed) outcomes_.on_confirmed(own.index);
  const bool is_stuck =
      raises_alarm_ && member_.status().is_leader && !mismatched_voters_.empty() &&
      health.CountVoters([&own](const auto& member) { return !recovery::HashAt(member, own.index); }) == 0;
  switch (recovery::JudgeRound(
      {.is_outvoted = verdict.is_outvoted, .needs_alarm = is_stuck, .is_second = round_.is_second})) {
    case recovery::DigestAction::kServe:
      return End();
    case recovery::DigestAction::kCompareAgain:
      round_.is_second = true;
      return ProposeDigest();
    case recovery::DigestAction::kRaiseAlarm:
      parts_.RaiseCorruptAlarm(MemberId(0));
      return End();
    case recovery::DigestAction::kResync:
      break;
  }
  ready_ = nullptr;
  outcomes_.on_outvoted(Tagged(
      StatusTag::kMismatch,
      absl::DataLossError(fmt::format(
          "hash mismatch: this member's data differs from the majority's at log entry {}", own.index))));
  End();
}

void Comparison::PublishMismatch() {
  mismatch_gauge_.Set(mismatched_voters_.empty() ? 0 : 1);
  parts_.Publish(&health::Integrity::has_hash_mismatch, !mismatched_voters_.empty());
}

void Comparison::End() {
  if (std::exchange(checks_compaction_, false))
    KVORUM_LOG(*parts_.logger, kInfo, kCompactionChecked,
               {"number-of-hashes-checked", uint64_t{round_.is_inconclusive ? 0U : 1U}});
  if (ready_ != nullptr && round_.is_inconclusive && ++inconclusive_rounds_ == kMaxInconclusiveRounds)
    KVORUM_LOG(*parts_.logger, kWarn,
               "no hash check completed; serving data that has not been compared with other members");
  const bool has_hash_mismatch = !mismatched_voters_.empty();
  if (ready_ != nullptr &&
      (has_hash_mismatch || (round_.is_inconclusive && inconclusive_rounds_ < kMaxInconclusiveRounds))) {
    parts_.scheduler->Pause(maintenance::Lane::kHashes, has_hash_mismatch
                                                            ? member_.options().request_timeout()
                                                            : member_.options().heartbeat_interval);
    is_requested_ = true;
    make_due_();
  }
  if (ready_ != nullptr && !is_requested_ && parts_.scheduler->is_running()) std::exchange(ready_, nullptr)();
  std::exchange(round_.done, nullptr)();
}

void Comparison::RetryLater(absl::AnyInvocable<void()> again) {
  if (!parts_.scheduler->is_running()) return End();
  const std::chrono::nanoseconds min_pause = member_.options().heartbeat_interval / 4;
  parts_.executor->PostAfter(min_pause + (now() - round_.began) / 8, std::move(again));
}

}  // namespace kvorum::repair
