#include "node/member/pending_requests.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/thread_number.h"
#include "node/member/errors.h"

namespace kvorum::member {
namespace {

constexpr std::chrono::milliseconds kScanInterval(50);
constexpr uint64_t kNumberMask = (uint64_t{1} << 48) - 1;

}  // namespace

PendingRequests::PendingRequests(const MemberOptions& options, const Ports& ports, SharedState* state,
                                 const health::HealthPoller* health, Metrics* metrics)
    : options_(options), ports_(ports), state_(*state), health_(*health), metrics_(*metrics) {
  // The start is random. A wall clock that shows the same time at each boot would repeat the previous
  // process's IDs, and a new request could get the result of an old one.
  for (Shard& shard : shards_) shard.next = ports.random->Next();
}

uint64_t PendingRequests::NextNumber() {
  const size_t at = ThreadNumber() % kShards;
  return (shards_[at].next.fetch_add(1, std::memory_order_relaxed) * kShards + at) & kNumberMask;
}

void PendingRequests::Count(Shard& shard, int64_t count, int64_t bytes) {
  std::atomic<int64_t>& counted = state_.pending_requests[static_cast<size_t>(&shard - shards_.data())].value;
  counted.store(counted.load(std::memory_order_relaxed) + count, std::memory_order_relaxed);
  shard.unpublished_bytes += bytes;
  if (std::abs(shard.unpublished_bytes) < publish_threshold_bytes_) return;
  state_.pending_bytes.fetch_add(std::exchange(shard.unpublished_bytes, 0), std::memory_order_relaxed);
}

void PendingRequests::Add(PendingRequest request) {
  if (AddTo(ShardOf(request.id), request)) return ScheduleScan();
  ports_.apply_executor->Post([this, request = std::move(request)]() mutable {
    std::vector<Answer> answers;
    answers.push_back({std::move(request), {.status = StoppedError()}});
    Deliver(answers);
  });
}

bool PendingRequests::AddTo(Shard& shard, PendingRequest& request) {
  absl::MutexLock lock(&shard.mutex);
  if (shard.stopped) return false;
  Count(shard, 1, static_cast<int64_t>(request.bytes));
  const uint64_t id = request.id.value();
  shard.requests.insert_or_assign(id, std::move(request));
  return true;
}

PendingRequest PendingRequests::Take(apply::RequestId id) {
  Shard& shard = ShardOf(id);
  absl::MutexLock lock(&shard.mutex);
  const auto it = shard.requests.find(id.value());
  if (it == shard.requests.end()) return {};
  PendingRequest request = std::move(it->second);
  shard.requests.erase(it);
  Count(shard, -1, -static_cast<int64_t>(request.bytes));
  return request;
}

void PendingRequests::Expire(replication::ProposalId id) {
  Shard& shard = ShardOf(apply::RequestId(id.value()));
  absl::MutexLock lock(&shard.mutex);
  const auto it = shard.requests.find(id.value());
  if (it != shard.requests.end()) it->second.deadline = MonotonicTime::min();
}

std::vector<PendingRequest> PendingRequests::TakeOverdue(MonotonicTime now, bool* left, bool with_own) {
  std::vector<PendingRequest> overdue;
  for (Shard& shard : shards_) {
    absl::MutexLock lock(&shard.mutex);
    for (auto it = shard.requests.begin(); it != shard.requests.end();) {
      if (it->second.deadline > now || (it->second.is_own && !with_own)) {
        ++it;
        continue;
      }
      PendingRequest& request = overdue.emplace_back(std::move(it->second));
      const std::unique_ptr<LateWait> late = std::move(request.late);
      const bool stays = late != nullptr && !shard.stopped;
      Count(shard, stays ? 0 : -1, -static_cast<int64_t>(request.bytes));
      if (stays) {
        (it++)->second = {
            .id = request.id, .start = now, .deadline = now + late->timeout, .done = std::move(late->done)};
      } else {
        shard.requests.erase(it++);
      }
    }
    *left = *left || !shard.requests.empty();
  }
  // The hash table's order is not deterministic.
  std::sort(overdue.begin(), overdue.end(),
            [](const PendingRequest& a, const PendingRequest& b) { return a.id < b.id; });
  return overdue;
}

std::vector<PendingRequests::Waiting> PendingRequests::All() {
  std::vector<Waiting> all;
  for (Shard& shard : shards_) {
    absl::MutexLock lock(&shard.mutex);
    for (const auto& [id, request] : shard.requests) {
      if (request.entry.is_null()) continue;
      all.push_back({.id = replication::ProposalId(id),
                     .start = request.start,
                     .deadline = request.deadline,
                     .entry = request.entry});
    }
  }
  std::ranges::sort(all, {}, &Waiting::id);
  return all;
}

void PendingRequests::ScheduleScan() {
  if (is_scan_scheduled_.load() || is_scan_scheduled_.exchange(true)) return;
  ports_.apply_executor->PostAfter(kScanInterval, [this] { AnswerOverdue(); });
}

void PendingRequests::AnswerOverdue() {
  // Cleared before the scan, so that a later Add schedules another scan.
  is_scan_scheduled_.store(false);
  if (stopped_) return;
  bool left = false;
  FailOverdue(TakeOverdue(ports_.clock->Now(), &left));
  if (left) ScheduleScan();
}

void PendingRequests::AnswerOverdueClients() {
  bool left = false;
  FailOverdue(TakeOverdue(ports_.clock->Now(), &left, /*with_own=*/false));
}

void PendingRequests::FailOverdue(std::vector<PendingRequest> overdue) {
  std::vector<Answer> answers;
  std::optional<health::ClusterHealth> health;
  for (PendingRequest& request : overdue) {
    if (!health) health = health_.Current();
    metrics_.proposals_failed.Add();
    absl::Status why = TimeoutErrorFor(request, *health);
    answers.push_back({std::move(request), {.status = std::move(why), .is_overdue = true}});
  }
  Deliver(answers);
}

void PendingRequests::Deliver(std::vector<Answer>& answers) {
  for (Answer& answer : answers) answer.request.done(std::move(answer.result));
  answers.clear();
}

void PendingRequests::Stop() {
  stopped_ = true;
  for (Shard& shard : shards_) {
    absl::MutexLock lock(&shard.mutex);
    shard.stopped = true;
  }
  bool left = false;
  std::vector<Answer> answers;
  for (PendingRequest& request : TakeOverdue(MonotonicTime::max(), &left)) {
    answers.push_back({std::move(request), {.status = StoppedError()}});
  }
  Deliver(answers);
}

absl::Status PendingRequests::TimeoutErrorFor(const PendingRequest& request,
                                              const health::ClusterHealth& health) const {
  const MonotonicTime elected = state_.elected_at.load();
  const MonotonicTime previous_lost = elected - 2 * options_.election_timeout;
  if (request.start > previous_lost && request.start < elected) return LeaderFailTimeoutError();
  const MemberId leader = health.local.report.leader;
  if (leader == MemberId(0) || ports_.transport == nullptr) return TimeoutError();
  const auto was_connected = [waited =
                                  ports_.clock->Now() - request.start](const health::MemberHealth& member) {
    return member.connected_for > waited;
  };
  const health::MemberHealth* const known = health.Find(leader);
  const bool reachable =
      leader == health.local.id ? health.IsQuorum(was_connected) : known != nullptr && was_connected(*known);
  return reachable ? TimeoutError() : ConnectionLostTimeoutError();
}

}  // namespace kvorum::member
