#include "node/health/health_poller.h"

#include <algorithm>
#include <vector>

#include "node/health/query_members.h"
#include "node/health/verdicts.h"

namespace kvorum::health {
namespace {

constexpr std::chrono::seconds kDefaultInterval(4);
constexpr std::chrono::seconds kPeriodicTimeout(3);
constexpr std::chrono::milliseconds kInteractiveTimeout(1500);
/// Responses that arrive within this delay cause a single call of the listener.
constexpr std::chrono::milliseconds kListenerDelay(20);
constexpr std::chrono::minutes kEtcdFactsInterval(1);
/// The delay doubles up to this many times, because etcd logs each connection that it rejects.
constexpr int kMaxEtcdFactsDoublings = 7;

std::chrono::nanoseconds IntervalOf(const ClusterHealth& health) {
  // etcd members serve no clients until the cluster version is decided.
  if (health.version.empty()) return std::chrono::milliseconds(250);
  // Writes of the v2 API may wait until every member's release is known.
  const auto is_known = [](const MemberHealth& member) { return member.is_kvorum || member.versions; };
  if (!std::ranges::all_of(health.members, is_known) || health.local.report.awaits_vote)
    return std::chrono::milliseconds(500);
  // The leader counts the restarts of members, and learns of a restart only from a report.
  const auto is_settled = [](const MemberHealth& member) { return member.connected_for >= kDefaultInterval; };
  if (health.local.leading_for && !std::ranges::all_of(health.members, is_settled))
    return std::chrono::seconds(1);
  return kDefaultInterval;
}

}  // namespace

ClusterHealth HealthPoller::Current() const {
  ClusterHealth health = ports_.observe();
  Report& own = health.local.report;
  absl::MutexLock lock(&mutex_);
  AddAnswers(health);
  AddProgress(health);
  own.profile.is_reported = true;
  for (const MemberHealth& other : health.members) {
    if (!other.answers && !other.is_outdated && !other.connected_for) own.unreached.push_back(other.id);
  }
  own.awaits_vote = !health.local.has_been_ready && MayBeNeededAsVoter(health);
  for (MemberHealth& member : health.members) {
    if (member.id == health.local.id && member.report) member.report = own;
  }
  return health;
}

void HealthPoller::AddAnswers(ClusterHealth& health) const {
  for (MemberHealth& member : health.members) {
    if (member.id == health.local.id) {
      member.asked_at = ports_.executor->clock().Now();
      continue;
    }
    const auto found = peers_.find(member.id);
    if (found == peers_.end()) {
      member.error = "not polled yet";
      member.is_outdated = true;
      continue;
    }
    const PeerState& peer = found->second;
    member.answers = peer.error.ok();
    member.polled_at_index = peer.last.applied_index;
    member.asked_at = peer.last.time;
    member.is_outdated = member.answers && peer.last.number <= changed_at_;
    member.is_waiting = absl::IsAborted(peer.error);
    if (peer.was_kvorum == member.is_kvorum) member.versions = peer.versions;
    if (member.runs_etcd()) member.etcd = peer.etcd;
    if (peer.report.ok()) {
      member.report = *peer.report;
    } else {
      member.last_profile = peer.profile;
    }
    member.error = std::string((peer.error.ok() ? peer.report.status() : peer.error).message());
  }
}

void HealthPoller::AddProgress(ClusterHealth& health) const {
  const MemberHealth* const leader = health.leader();
  if (leader == nullptr || !leader->report) return;
  for (MemberHealth& member : health.members) {
    const auto found = leader->report->followers.find(member.id);
    if (found == leader->report->followers.end()) continue;
    Progress& progress = member.progress.emplace(found->second);
    // A failed poll reveals a failure sooner than Raft's timeout, unless Raft has heard from the member
    // since.
    const auto peer = peers_.find(member.id);
    if (peer == peers_.end() || peer->second.error.ok()) continue;
    for (const MonotonicTime asked_at : {peer->second.failing_since, peer->second.last.time}) {
      const std::chrono::nanoseconds since_asked = leader->asked_at - asked_at;
      if (since_asked >= grace() && progress.since_contact >= since_asked)
        progress.is_heard = progress.confirms = false;
    }
  }
}

void HealthPoller::PollMember(const cluster::Member& member, uint64_t applied_index,
                              std::chrono::nanoseconds timeout, absl::AnyInvocable<void()> done) {
  PollInfo poll{.time = ports_.executor->clock().Now(), .applied_index = applied_index};
  {
    absl::MutexLock lock(&mutex_);
    poll.number = ++polls_;
  }
  ports_.ask(member, poll.time + timeout,
             [this, member, poll, done = std::move(done)](Answer answer) mutable {
               Record(member, poll, std::move(answer));
               done();
             });
}

void HealthPoller::Record(const cluster::Member& member, const PollInfo& poll, Answer answer) {
  absl::MutexLock lock(&mutex_);
  PeerState& peer = peers_[member.id];
  if (poll.number < (answer.versions.ok() ? peer.last_answered : peer.last.number)) return;
  peer.last = poll;
  if (peer.error.ok()) peer.failing_since = poll.time;
  peer.error = answer.versions.status();
  peer.report = std::move(answer.report);
  if (peer.report.ok()) peer.profile = peer.report->profile;
  if (peer.report.ok() && on_report_) on_report_(member.id, *peer.report);
  if (answer.versions.ok()) {
    peer.last_answered = poll.number;
    peer.versions = *std::move(answer.versions);
    peer.was_kvorum = member.is_kvorum;
    if (peer.versions->kvorum.empty()) {
      peer.profile.reset();
    } else {
      peer.etcd.reset();
      peer.etcd_due_at = {};
    }
  }
  answer_count_.fetch_add(1, std::memory_order_release);
}

void HealthPoller::Poll(std::chrono::nanoseconds timeout, std::optional<MemberId> only,
                        absl::AnyInvocable<void()> done) {
  const ClusterHealth health = ports_.observe();
  std::vector<cluster::Member> others;
  for (const cluster::Member& member : health.members) {
    if (member.id != health.local.id && member.id == only.value_or(member.id)) others.push_back(member);
  }
  QueryMembers<bool>(
      others, ports_.executor,
      [&](const cluster::Member& member, auto answered) {
        PollMember(member, health.local.report.applied_index, timeout,
                   [answered = std::move(answered)] { answered(true); });
      },
      [done = std::move(done)](const Answers<bool>&) mutable { done(); });
}

void HealthPoller::Refresh(absl::AnyInvocable<void(ClusterHealth)> done) {
  Poll(kInteractiveTimeout, std::nullopt, [this, done = std::move(done)]() mutable {
    ClusterHealth health = Current();
    const auto is_in_doubt = [](const MemberHealth& member) {
      return !member.answers && member.is_healthy();
    };
    if (std::ranges::none_of(health.members, is_in_doubt)) return done(std::move(health));
    ports_.executor->PostAfter(
        grace(), [this, leader = health.leader()->id, done = std::move(done)]() mutable {
          Poll(kInteractiveTimeout, leader, [this, done = std::move(done)]() mutable { done(Current()); });
        });
  });
}

void HealthPoller::Start() {
  running_.store(true);
  PollSoon();
}

void HealthPoller::OnChange() {
  {
    absl::MutexLock lock(&mutex_);
    changed_at_ = polls_;
  }
  PollSoon();
}

void HealthPoller::PollSoon() {
  if (running_.load() && !wanted_soon_.exchange(true)) ports_.executor->Post([this] { PollPeriodically(); });
}

void HealthPoller::PollPeriodically() {
  if (!running_.load()) return;
  wanted_soon_.store(false);
  const ClusterHealth health = Current();
  {
    absl::MutexLock lock(&mutex_);
    std::erase_if(peers_, [&health](const auto& peer) { return health.Find(peer.first) == nullptr; });
  }
  ports_.executor->CancelTimer(timer_);
  timer_ = ports_.executor->PostAfter(IntervalOf(health), [this] { PollPeriodically(); });
  for (const MemberHealth& member : health.members) {
    if (member.id != health.local.id) PollMemberPeriodically(member, health.local.report.applied_index);
  }
  if (listener_) listener_();
}

void HealthPoller::PollMemberPeriodically(const cluster::Member& member, uint64_t applied_index) {
  if (!in_flight_.insert(member.id).second) return;
  PollMember(member, applied_index, kPeriodicTimeout, [this, id = member.id] {
    ports_.executor->Post([this, id] {
      in_flight_.erase(id);
      if (!running_.load()) return;
      NotifyListener();
      ReadEtcdFactsIfDue(id);
      absl::ReleasableMutexLock lock(&mutex_);
      const auto peer = peers_.find(id);
      if (peer == peers_.end() || peer->second.last.number > changed_at_) return;
      lock.Release();
      const ClusterHealth health = ports_.observe();
      if (const MemberHealth* const still = health.Find(id))
        PollMemberPeriodically(*still, health.local.report.applied_index);
    });
  });
}

void HealthPoller::ReadEtcdFactsIfDue(MemberId id) {
  const MonotonicTime now = ports_.executor->clock().Now();
  const auto is_due = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const auto found = peers_.find(id);
    if (found == peers_.end()) return false;
    const PeerState& peer = found->second;
    return peer.error.ok() && peer.versions && peer.versions->kvorum.empty() && now >= peer.etcd_due_at;
  };
  if (absl::MutexLock lock(&mutex_); !ports_.fetch_etcd_metrics || !is_due()) return;
  const ClusterHealth health = ports_.observe();
  const MemberHealth* const member = health.Find(id);
  // A member that has just joined learns the others' client URLs from the Raft log.
  if (member == nullptr || member->client_urls.empty()) return;
  {
    absl::MutexLock lock(&mutex_);
    peers_[id].etcd_due_at = now + kEtcdFactsInterval;
  }
  ports_.fetch_etcd_metrics(
      *member, now + 2 * kPeriodicTimeout, [this, id](absl::StatusOr<std::string> metrics) {
        ports_.executor->Post([this, id, metrics = std::move(metrics)] { RecordEtcdFacts(id, metrics); });
      });
}

void HealthPoller::RecordEtcdFacts(MemberId id, const absl::StatusOr<std::string>& metrics) {
  std::optional<EtcdFacts> facts = metrics.ok() ? std::optional(ReadEtcdFacts(*metrics)) : std::nullopt;
  absl::MutexLock lock(&mutex_);
  const auto found = peers_.find(id);
  if (found == peers_.end()) return;
  PeerState& peer = found->second;
  if (facts) {
    peer.etcd_failures = 0;
  } else {
    facts = peer.etcd.value_or(EtcdFacts());
    facts->error = std::string(metrics.status().message());
    peer.etcd_due_at = ports_.executor->clock().Now() + kDefaultInterval * (1 << peer.etcd_failures);
    peer.etcd_failures = std::min(peer.etcd_failures + 1, kMaxEtcdFactsDoublings);
  }
  peer.etcd = std::move(facts);
}

void HealthPoller::NotifyListener() {
  if (!listener_ || std::exchange(is_notification_pending_, true)) return;
  ports_.executor->PostAfter(kListenerDelay, [this] {
    is_notification_pending_ = false;
    if (running_.load()) listener_();
  });
}

}  // namespace kvorum::health
