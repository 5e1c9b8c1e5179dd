#include "node/member/lease_requests.h"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "base/planted_bug.h"
#include "node/member/errors.h"

namespace kvorum::member {
namespace {

/// How often a request looks for a leader, which costs other members nothing.
constexpr std::chrono::nanoseconds kLeaderPollInterval = std::chrono::milliseconds(50);

bool IsFinal(const absl::Status& status) { return status.ok() || status == lease::NotFoundError(); }

}  // namespace

void LeaseRequests::RenewFor(Client client, LeaseId id, Done<int64_t> done) {
  auto request = std::make_shared<Request<int64_t>>();
  request->id = id;
  request->deadline = ports_.clock->Now() + member_.options().request_timeout();
  request->here = [this, id] { return RenewConfirmed(id); };
  request->there = [this, client](const RenewalForwarder::Target& leader, const Request<int64_t>& self,
                                  Done<int64_t> answered) {
    forwarder_.Forward(leader, client, self.id, self.deadline, std::move(answered));
  };
  request->done = std::move(done);
  Try(std::move(request));
}

void LeaseRequests::RenewAsLeader(std::vector<LeaseId> ids, Done<std::vector<int64_t>> done) {
  for (const LeaseId id : ids) lessor_.Extend(id);
  absl::AnyInvocable<void(absl::Status)> confirmed = [this, ids = std::move(ids),
                                                      done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    std::vector<int64_t> ttls;
    ttls.reserve(ids.size());
    for (const LeaseId id : ids) {
      const absl::StatusOr<int64_t> ttl = RenewConfirmed(id);
      ttls.push_back(ttl.ok() ? *ttl : (IsFinal(ttl.status()) ? kNotFound : kTryAgain));
    }
    done(std::move(ttls));
  };
  if (IsPlanted(PlantedBug::kRenewalUnconfirmed)) return confirmed(absl::OkStatus());
  member_.reads().ConfirmAhead(MonotonicTime::max(), std::move(confirmed));
}

absl::StatusOr<int64_t> LeaseRequests::RenewConfirmed(LeaseId id) {
  // A member that applies entries faster may already have acknowledged the grant or the revocation.
  if (member_.reads().IsChanging(id))
    return absl::UnavailableError("an entry that changes the lease is waiting to be applied");
  absl::StatusOr<int64_t> ttl = lessor_.Renew(id);
  if (!ttl.ok() && ttl.status() == lease::NotLoggedError()) write_resets_();
  return ttl;
}

void LeaseRequests::TimeToLive(LeaseId id, bool with_keys, Done<lease::LeaseView> done) {
  auto request = std::make_shared<Request<lease::LeaseView>>();
  request->id = id;
  request->deadline = ports_.clock->Now() + member_.options().request_timeout();
  request->here = [this, id, with_keys]() -> absl::StatusOr<lease::LeaseView> {
    absl::StatusOr<lease::LeaseView> view = lessor_.Get(id, with_keys);
    // Only the primary counts a lease's time down.
    if (view.ok() && !lessor_.primary()) return lease::NotPrimaryError();
    return view;
  };
  request->there = [this, with_keys](RenewalForwarder::Target leader, const Request<lease::LeaseView>& self,
                                     Done<lease::LeaseView> answered) {
    ports_.calls->LeaseTimeToLive(std::move(leader.urls), self.id, with_keys, EndOfAttempt(self),
                                  std::move(answered));
  };
  request->done = std::move(done);
  Try(std::move(request));
}

void LeaseRequests::List(MonotonicTime deadline, Done<std::vector<LeaseId>> done) {
  absl::AnyInvocable<void(absl::Status)> confirmed = [this,
                                                      done = std::move(done)](absl::Status status) mutable {
    if (!status.ok()) return done(std::move(status));
    ports_.background_executor->Post([this, done = std::move(done)]() mutable {
      // A lease that is being revoked is left out, so the answer waits until that entry is applied.
      ports_.apply_executor->Post(
          [leases = lessor_.List(), done = std::move(done)]() mutable { done(std::move(leases)); });
    });
  };
  if (IsPlanted(PlantedBug::kLeaseListUnconfirmed)) return confirmed(absl::OkStatus());
  member_.reads().Confirm(deadline, std::move(confirmed));
}

template <typename T>
std::chrono::nanoseconds LeaseRequests::Waited(const Request<T>& request) const {
  return member_.options().request_timeout() - (request.deadline - ports_.clock->Now());
}

/// A leader that is stalled hands over meanwhile, and the next attempt reaches its successor in time. Later
/// attempts are longer, for a leader that is only slow.
template <typename T>
MonotonicTime LeaseRequests::EndOfAttempt(const Request<T>& request) const {
  return std::min(request.deadline,
                  ports_.clock->Now() + std::max(member_.options().election_timeout, Waited(request)));
}

template <typename T>
void LeaseRequests::Try(RequestPtr<T> request) {
  const MemberStatus status = member_.status();
  if (status.is_leader) return AskHere(std::move(request));
  AskLeader(status, std::move(request));
}

/// A leader that is one no more must not promise that a lease lives on: whoever leads now may end it. And a
/// lease that is not here may have been granted by an entry that is not applied yet. So this is a
/// linearizable read. A renewal extends the lease before that read, and does not wait for the apply backlog.
template <typename T>
void LeaseRequests::AskHere(RequestPtr<T> request) {
  const MonotonicTime deadline = EndOfAttempt(*request);
  absl::AnyInvocable<void(absl::Status)> confirmed = [this, request](absl::Status status) mutable {
    if (!status.ok()) return TryAgain(std::move(request), std::move(status));
    absl::StatusOr<T> answer = request->here();
    if (IsFinal(answer.status())) return request->done(std::move(answer));
    TryAgain(std::move(request), absl::IsUnavailable(answer.status()) ? TimeoutError() : answer.status());
  };
  if (IsPlanted(PlantedBug::kRenewalUnconfirmed)) return confirmed(absl::OkStatus());
  if constexpr (std::is_same_v<T, int64_t>) {
    lessor_.Extend(request->id);
    member_.reads().ConfirmAhead(deadline, std::move(confirmed));
  } else {
    member_.reads().Confirm(deadline, std::move(confirmed));
  }
}

template <typename T>
void LeaseRequests::AskLeader(const MemberStatus& status, RequestPtr<T> request) {
  std::optional<cluster::Member> member = member_.cluster().Find(status.leader);
  if (!member || member->peer_urls.empty() || ports_.calls == nullptr) {
    return TryAgain(std::move(request), NoLeaderError());
  }
  // The answer may come inside the call.
  const RequestPtr<T> asked = request;
  asked->there({.term = status.term, .urls = std::move(member->peer_urls)}, *asked,
               [this, request = std::move(request)](absl::StatusOr<T> answer) mutable {
                 OnAnswer(std::move(request), std::move(answer));
               });
}

template <typename T>
void LeaseRequests::OnAnswer(RequestPtr<T> request, absl::StatusOr<T> answer) {
  if (!IsFinal(answer.status())) return TryAgain(std::move(request), TimeoutError());
  if (answer.ok() && !Contradicts(request->id, answer)) return request->done(std::move(answer));
  const MonotonicTime deadline = EndOfAttempt(*request);
  absl::AnyInvocable<void(absl::Status)> confirmed =
      [this, request = std::move(request), answer = std::move(answer)](const absl::Status& status) mutable {
        if (status.ok() && !Contradicts(request->id, answer)) return request->done(std::move(answer));
        TryAgain(std::move(request), TimeoutError());
      };
  member_.reads().Confirm(deadline, std::move(confirmed));
}

/// Whoever has the leader's address may not know the lease because it is of another cluster, or has stopped
/// leading. And a leader that was just put back to an earlier release renews in spite of a countdown.
template <typename T>
bool LeaseRequests::Contradicts(LeaseId id, const absl::StatusOr<T>& answer) const {
  if (!answer.ok()) return lessor_.Exists(id);
  return std::is_same_v<T, int64_t> && lessor_.HasCountdown(id);
}

template <typename T>
void LeaseRequests::TryAgain(RequestPtr<T> request, absl::Status overdue) {
  std::chrono::nanoseconds pause = LeaseBackoff(Waited(*request), member_.options());
  if (overdue == NoLeaderError()) pause = std::min(pause, kLeaderPollInterval);
  if (ports_.clock->Now() + pause >= request->deadline) return request->done(std::move(overdue));
  uint64_t number = 0;
  {
    absl::MutexLock lock(&mutex_);
    if (!stopped_) {
      number = ++last_number_;
      waiting_.emplace(number, [request](absl::Status status) { request->done(std::move(status)); });
    }
  }
  if (number == 0) return request->done(StoppedError());
  ports_.maintenance_executor->PostAfter(pause, [this, number, request = std::move(request)]() mutable {
    if (StopWaiting(number)) Try(std::move(request));
  });
}

bool LeaseRequests::StopWaiting(uint64_t number) {
  absl::MutexLock lock(&mutex_);
  return waiting_.erase(number) > 0;
}

void LeaseRequests::Stop() {
  std::map<uint64_t, absl::AnyInvocable<void(absl::Status)>> waiting;
  {
    absl::MutexLock lock(&mutex_);
    stopped_ = true;
    waiting.swap(waiting_);
  }
  for (auto& [number, fail] : waiting) fail(StoppedError());
}

}  // namespace kvorum::member
