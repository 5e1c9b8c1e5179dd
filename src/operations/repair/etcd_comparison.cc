#include "operations/repair/etcd_comparison.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "node/recovery/learner_hashes.h"
#include "operations/bootstrap/set_aside.h"

namespace kvorum::repair {
namespace {

using health::EtcdCheck;
using recovery::EtcdEvidence;
using recovery::Suspicion;
using std::chrono::nanoseconds;

constexpr std::chrono::seconds kMaxHold(3);
constexpr std::chrono::seconds kMaxWaitBeforeServing(5);
constexpr std::chrono::milliseconds kMinInterval(500);
constexpr std::chrono::seconds kMaxInterval(30);
constexpr std::chrono::seconds kMinHashInterval(1);
constexpr std::chrono::minutes kMaxHashInterval(5);

}  // namespace

EtcdComparison::EtcdComparison(const Parts& parts, const bootstrap::Layout& layout, Outcomes outcomes)
    : parts_(parts),
      member_(*parts.member),
      beside_(member_.beside_etcd()),
      outcomes_(std::move(outcomes)),
      marker_path_(layout.member_dir + "/differs-from-etcd"),
      gauge_(parts.metrics->NewGauge(
          "kvorum_server_etcd_check",
          "The comparison with etcd members. 0: none; 1: passed; 2: unconfirmed; 3: unconfirmed and suspect; "
          "4: the data differs; 5: the data differs, and this member serves no client until it has "
          "resynced.")),
      survey_(parts),
      resync_(parts, bootstrap::MismatchedSnapshotsPath(layout)),
      has_marker_(parts.env->Exists(marker_path_).value_or(true)),
      suspicion_(has_marker_ ? Suspicion::kUsers : Suspicion::kNone) {
  if (parts.calls == nullptr) return;
  beside_.trace.OnEvent([this] {
    if (!is_event_posted_.exchange(true)) parts_.executor->Post([this] { OnEvent(); });
  });
  parts.scheduler->Every(member_.options().election_timeout, [this] { Tick(); });
}

void EtcdComparison::BeforeServing(absl::AnyInvocable<void()> ready) {
  has_started_ = true;
  if (parts_.calls == nullptr || FollowMembers().empty()) return ready();
  ready_ = std::move(ready);
  parts_.executor->PostAfter(kMaxWaitBeforeServing, [this] { Serve(); });
  StartRound();
}

void EtcdComparison::Serve() {
  if (ready_ == nullptr || !parts_.scheduler->is_running()) return;
  if (check_ == EtcdCheck::kNone) Publish(Judge());
  std::exchange(ready_, nullptr)();
}

void EtcdComparison::Tick() {
  if (!has_started_) return;
  const auto is_converted = [this](MemberId id) {
    const std::optional<cluster::Member> member = member_.cluster().Find(id);
    return !member || member->is_kvorum;
  };
  if (std::erase_if(converting_, is_converted) > 0) outcomes_.on_doubtful_member_gone();
  if (check_ == EtcdCheck::kNone && !has_marker_ &&
      std::ranges::all_of(member_.cluster().members(), &cluster::Member::is_kvorum))
    return;
  const bool has_etcd = !FollowMembers().empty();
  if (round_.is_running) return;
  if (!has_etcd || resync_.is_running()) Act(Judge());
  if (has_etcd && !resync_.is_running() && now() >= due_at_) StartRound();
}

void EtcdComparison::OnEvent() {
  is_event_posted_.store(false);
  if (!beside_.is_active.load()) return beside_.hold.Release(beside_.trace.events().contested_index);
  parts_.executor->PostAfter(
      kMaxHold, [this, index = beside_.trace.events().contested_index] { beside_.hold.Release(index); });
  if (!round_.is_running) StartRound();
}

std::vector<cluster::Member> EtcdComparison::FollowMembers() {
  std::vector<cluster::Member> etcd_members;
  for (const health::MemberHealth& member : member_.health().Current().members) {
    if (member.id == member_.id() || !member.runs_etcd()) continue;
    etcd_members.push_back(static_cast<const cluster::Member&>(member));
    if (evidence_.try_emplace(member.id).second) due_at_ = {};
  }
  std::erase_if(evidence_, [&](const auto& known) {
    if (std::ranges::contains(etcd_members, known.first, &cluster::Member::id)) return false;
    if (check_ >= EtcdCheck::kSuspect) converting_.insert(known.first);
    due_at_ = {};
    return true;
  });
  member_.SetBesideEtcd(!etcd_members.empty());
  return etcd_members;
}

void EtcdComparison::FollowEvents() {
  const member::AppliedTrace::Events before = std::exchange(events_, beside_.trace.events());
  if (events_.snapshot_index != before.snapshot_index) {
    if (resync_.is_running()) trusts_leads_ = false;
    resync_.Stop();
    evidence_.clear();
    suspicion_ = Suspicion::kNone;
    pause_ = {};
  }
  const uint64_t known_index = std::max(before.contested_index, events_.snapshot_index);
  if (events_.contested_index <= known_index) return;
  suspicion_ = std::max(suspicion_,
                        events_.contested_users_index > known_index ? Suspicion::kUsers : Suspicion::kKeys);
  std::erase_if(evidence_,
                [](const auto& known) { return known.second.kind != EtcdEvidence::Kind::kDifferent; });
  pause_ = hash_pause_ = {};
  hash_due_at_ = {};
  hashed_revision_ = 0;
}

void EtcdComparison::StartRound() {
  if (!parts_.scheduler->is_running()) return;
  FollowEvents();
  // The member takes no entries, so no read can be confirmed.
  if (resync_.is_running()) return;
  const std::vector<cluster::Member> peers = FollowMembers();
  round_ = {.is_running = true, .events = events_, .missing = peers.size()};
  if (peers.empty()) return EndRound();
  for (const cluster::Member& peer : peers)
    survey_.ReadMetrics(peer, member_.applied_index(),
                        std::bind_front(&EtcdComparison::OnMetrics, this, peer.id));
}

void EtcdComparison::OnMetrics(MemberId id, EtcdEvidence evidence) {
  if (const auto known = evidence_.find(id); known != evidence_.end() && !is_round_outdated()) {
    recovery::Update(known->second, std::move(evidence));
    // A token from another cluster can cause a lead too, so the metrics take precedence.
    const uint64_t lead = beside_.trace.AuthRevisionLeadOf(id);
    if (lead != 0 && known->second.kind == EtcdEvidence::Kind::kEqual) trusts_leads_ = false;
    if (lead != 0 && trusts_leads_ && known->second.kind < EtcdEvidence::Kind::kEqual)
      recovery::Update(known->second, recovery::EvidenceOfLead(lead));
  }
  if (--round_.missing > 0) return;
  // A shadow's own comparison takes hashes.
  const bool may_hash = now() >= std::max(hash_allowed_at_, hash_due_at_) && !member_.is_shadow() &&
                        member_.current_revision() != hashed_revision_;
  if (!may_hash || Judge().check == EtcdCheck::kPassed) return EndRound();
  // A member that has just started does not know yet which members respond.
  member_.health().Poll(member_.options().election_timeout, std::nullopt,
                        [this] { HashNext(Judge().worth_hashing, 0); });
}

void EtcdComparison::HashNext(std::vector<MemberId> members, int64_t revision) {
  const std::optional<cluster::Member> peer =
      members.empty() ? std::nullopt : member_.cluster().Find(members.back());
  if (!peer || is_round_outdated() || !parts_.scheduler->is_running()) return EndRound();
  members.pop_back();
  if (round_.hashing_since == MonotonicTime()) {
    round_.hashing_since = now();
    hashed_revision_ = member_.current_revision();
  }
  survey_.CompareHashes(*peer, revision, [this, id = peer->id, members, revision](EtcdEvidence evidence) {
    const int64_t next_revision = evidence.hash ? evidence.hash->revision : revision;
    if (!evidence.hash) hashed_revision_ = 0;
    if (const auto known = evidence_.find(id); known != evidence_.end() && !is_round_outdated())
      recovery::Update(known->second, std::move(evidence));
    HashNext(members, next_revision);
  });
}

void EtcdComparison::EndRound() {
  if (round_.hashing_since != MonotonicTime()) {
    hash_pause_ = std::clamp<nanoseconds>(2 * hash_pause_, kMinHashInterval, kMaxHashInterval);
    hash_due_at_ = now() + hash_pause_;
    hash_allowed_at_ = now() + recovery::PauseAfter(now() - round_.hashing_since, {});
  }
  round_.is_running = false;
  if (!parts_.scheduler->is_running()) return;
  if (is_round_outdated()) return StartRound();
  Act(Judge());
  beside_.hold.Release(round_.events.contested_index);
  pause_ = check_ == EtcdCheck::kPassed ? kMaxInterval
                                        : std::clamp<nanoseconds>(2 * pause_, kMinInterval, kMaxInterval);
  due_at_ = now() + pause_;
  if (check_ == EtcdCheck::kPassed) pause_ = {};
  if (beside_.trace.events().contested_index != round_.events.contested_index) StartRound();
  Serve();
}

bool EtcdComparison::is_round_outdated() const {
  return beside_.trace.events().snapshot_index != round_.events.snapshot_index;
}

recovery::EtcdVerdict EtcdComparison::Judge() const {
  return recovery::JudgeEtcd(member_.health().Current(), evidence_, suspicion_);
}

void EtcdComparison::Act(const recovery::EtcdVerdict& verdict) {
  if (verdict.check >= EtcdCheck::kDisputed && check_ < EtcdCheck::kDisputed) {
    const auto differing = std::ranges::find(evidence_, EtcdEvidence::Kind::kDifferent,
                                             [](const auto& known) { return known.second.kind; });
    outcomes_.on_difference(differing->first, verdict.detail);
  }
  if (verdict.check == EtcdCheck::kOutvoted) {
    beside_.hold.Refuse();
    resync_.Start(verdict.majority);
  } else {
    resync_.Stop();
    beside_.hold.Resume();
  }
  if (verdict.check < EtcdCheck::kSuspect) suspicion_ = Suspicion::kNone;
  SetMarker(verdict.check >= EtcdCheck::kSuspect);
  Publish(verdict);
}

void EtcdComparison::Publish(const recovery::EtcdVerdict& verdict) {
  member_.notices().SetEtcdDetail(verdict.detail);
  const EtcdCheck before = std::exchange(check_, verdict.check);
  if (before == check_) return;
  gauge_.Set(static_cast<int64_t>(check_));
  health::Integrity integrity = member_.condition().integrity;
  integrity.etcd = check_;
  member_.SetIntegrity(integrity);
  if (integrity.differs_from_etcd()) {
    KVORUM_LOG(*parts_.logger, kError, "this member's data differs from etcd's", {"detail", verdict.detail},
               {"resyncs", check_ == EtcdCheck::kOutvoted});
  } else if (check_ == EtcdCheck::kPassed) {
    KVORUM_LOG(*parts_.logger, kInfo, "this member's revision and auth revision equal etcd's");
  } else if (check_ != EtcdCheck::kNone) {
    KVORUM_LOG(*parts_.logger, kWarn, "this member's data is unconfirmed", {"detail", verdict.detail});
  }
}

void EtcdComparison::SetMarker(bool exists) {
  if (std::exchange(has_marker_, exists) == exists) return;
  parts_.background->Post([this, exists] {
    const auto write = [this, exists]() -> absl::Status {
      KVORUM_RETURN_IF_ERROR(exists
                                 ? parts_.env->OpenForWriting(marker_path_, Env::Create::kTruncate).status()
                                 : parts_.env->RemoveTree(marker_path_));
      return parts_.env->SyncDirectory(ParentDirectory(marker_path_));
    };
    if (const absl::Status written = write(); !written.ok())
      KVORUM_LOG(*parts_.logger, kWarn, "failed to record the comparison with etcd", {"error", written});
  });
}

}  // namespace kvorum::repair
