#include "node/member/renewal_forwarder.h"

#include <algorithm>
#include <utility>

#include "node/member/errors.h"

namespace kvorum::member {
namespace {

constexpr std::chrono::nanoseconds kFirstBackoff = std::chrono::milliseconds(5);
/// 16 KiB, well below the limit of a request's body.
constexpr size_t kMaxBatch = 2048;
constexpr size_t kMaxBatchesInFlight = 2;
constexpr size_t kMaxSingleCallsInFlight = 64;

absl::StatusOr<int64_t> AnswerOf(int64_t ttl) {
  if (ttl > 0) return ttl;
  if (ttl == Leases::kNotFound) return lease::NotFoundError();
  return absl::UnavailableError("the leader cannot renew the lease yet");
}

}  // namespace

std::chrono::nanoseconds LeaseBackoff(std::chrono::nanoseconds failing_for, const MemberOptions& options) {
  const std::chrono::nanoseconds election_timeout = options.election_timeout;
  return std::max(kFirstBackoff, std::min(failing_for, election_timeout / 4));
}

void RenewalForwarder::Forward(const Target& target, Leases::Client client, LeaseId id,
                               MonotonicTime deadline, Leases::Done<int64_t> done) {
  const MonotonicTime now = clock_.Now();
  bool is_paused = false;
  {
    const absl::MutexLock lock(&mutex_);
    // Calls that still wait for an earlier leader do not hold up the calls to a new one.
    if (target.term > link_.target.term ||
        (target.term == link_.target.term && target.urls != link_.target.urls)) {
      link_ = Link{.target = target, .number = link_.number + 1};
    }
    if (link_.in_flight == 0 && now > link_.paused_until + options_.election_timeout)
      link_.failing_since.reset();
    is_paused = now < link_.paused_until;
    if (!is_paused) queue_.Push(client, {client, id, deadline, std::exchange(done, nullptr)});
  }
  if (is_paused) return done(absl::UnavailableError("the last call to the leader failed"));
  SendQueued();
}

void RenewalForwarder::SendQueued() {
  std::vector<Renewal> overdue;
  while (std::optional<Call> call = TakeCall(overdue)) Send(*std::move(call));
  for (Renewal& renewal : overdue) renewal.done(TimeoutError());
}

std::optional<RenewalForwarder::Call> RenewalForwarder::TakeCall(std::vector<Renewal>& overdue) {
  const absl::MutexLock lock(&mutex_);
  const size_t max_in_flight = link_.takes_batches ? kMaxBatchesInFlight : kMaxSingleCallsInFlight;
  if (queue_.empty() || link_.in_flight >= (link_.failing_since ? 1 : max_in_flight)) return std::nullopt;
  const MonotonicTime now = clock_.Now();
  Call call{.link = link_};
  MonotonicTime last_deadline = now;
  while (!queue_.empty() && call.renewals.size() < (link_.takes_batches ? kMaxBatch : 1)) {
    Renewal renewal = queue_.Pop();
    last_deadline = std::max(last_deadline, renewal.deadline);
    (renewal.deadline > now ? call.renewals : overdue).push_back(std::move(renewal));
  }
  if (call.renewals.empty()) return std::nullopt;
  // A stalled leader is replaced within an election timeout, and the next call reaches its successor in
  // time. Later calls wait longer, for a leader that is only slow.
  call.deadline =
      now + std::clamp<std::chrono::nanoseconds>(now - link_.failing_since.value_or(now),
                                                 options_.election_timeout, options_.request_timeout());
  call.deadline = std::min(call.deadline, last_deadline);
  ++link_.in_flight;
  return call;
}

void RenewalForwarder::Send(Call call) {
  PeerCalls::Urls urls = std::move(call.link.target.urls);
  const MonotonicTime deadline = call.deadline;
  std::vector<LeaseId> ids;
  ids.reserve(call.renewals.size());
  for (const Renewal& renewal : call.renewals) ids.push_back(renewal.id);
  if (call.link.takes_batches) {
    return calls_->RenewLeases(
        std::move(urls), ids, deadline,
        [this, call = std::move(call)](const absl::StatusOr<std::vector<int64_t>>& ttls) mutable {
          OnAnswer(std::move(call), ttls);
        });
  }
  calls_->RenewLease(std::move(urls), ids.front(), deadline,
                     [this, call = std::move(call)](const absl::StatusOr<int64_t>& ttl) mutable {
                       if (!ttl.ok() && ttl.status() != lease::NotFoundError())
                         return OnAnswer(std::move(call), ttl.status());
                       OnAnswer(std::move(call), std::vector<int64_t>{ttl.ok() ? *ttl : Leases::kNotFound});
                     });
}

void RenewalForwarder::OnAnswer(Call call, const absl::StatusOr<std::vector<int64_t>>& ttls) {
  {
    const absl::MutexLock lock(&mutex_);
    if (call.link.number == link_.number) {
      --link_.in_flight;
      if (ttls.ok()) {
        link_.failing_since.reset();
        link_.paused_until = {};
      } else if (absl::IsUnimplemented(ttls.status())) {
        link_.takes_batches = false;
        for (Renewal& renewal : std::exchange(call.renewals, {})) {
          const Leases::Client client = renewal.client;
          queue_.Push(client, std::move(renewal));
        }
      } else {
        const MonotonicTime now = clock_.Now();
        link_.failing_since = link_.failing_since.value_or(now);
        link_.paused_until = now + LeaseBackoff(now - *link_.failing_since, options_);
        // The queued renewals fail too, so that their next attempt looks for the leader again.
        while (!queue_.empty()) call.renewals.push_back(queue_.Pop());
      }
    }
  }
  SendQueued();
  for (size_t i = 0; i < call.renewals.size(); ++i)
    call.renewals[i].done(ttls.ok() ? AnswerOf((*ttls)[i]) : ttls.status());
}

}  // namespace kvorum::member
