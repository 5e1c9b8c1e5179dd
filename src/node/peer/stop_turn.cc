#include "node/peer/stop_turn.h"

#include <string>
#include <utility>
#include <vector>

#include "node/health/query_members.h"

namespace kvorum::peer {
namespace {

constexpr std::chrono::seconds kClaimTimeout(2);
/// With fewer voters, none can stop without an outage, so waiting would not help.
constexpr size_t kMinVotersWithSpare = 3;

/// A voter whose claim is unknown may be stopping.
bool LeavesQuorum(health::ClusterHealth health, const health::Answers<bool>& claims) {
  for (health::MemberHealth& member : health.members) {
    const auto claim = claims.find(member.id);
    if (claim == claims.end() || claim->second.value_or(true)) member.answers = false;
  }
  const health::MemberHealth* const self = health.Find(health.local.id);
  return self == nullptr || health.voters() < kMinVotersWithSpare || health.KeepsQuorumWithout(*self);
}

}  // namespace

void StopTurn::Request(absl::AnyInvocable<void(bool is_granted)> done) {
  {
    const absl::MutexLock lock(&mutex_);
    ++open_requests_;
  }
  std::vector<cluster::Member> others = member_.cluster().members();
  std::erase_if(others, [this](const cluster::Member& member) {
    return member.id == member_.id() || !member.votes() || member.peer_urls.empty();
  });
  health::QueryMembers<bool>(
      others, &executor_,
      [this](const cluster::Member& other, auto answered) { FetchClaim(other, std::move(answered)); },
      [this, done = std::move(done)](health::Answers<bool> claims) mutable {
        // The view must be newer than the claims: a member that has restarted has no claim any more.
        member_.health().Refresh(
            [this, claims = std::move(claims), done = std::move(done)](health::ClusterHealth health) mutable {
              const bool is_granted = LeavesQuorum(std::move(health), claims);
              Finish(is_granted);
              done(is_granted);
            });
      });
}

bool StopTurn::IsClaimed() const {
  const absl::MutexLock lock(&mutex_);
  return open_requests_ > 0 || executor_.clock().Now() < granted_until_;
}

void StopTurn::FetchClaim(const cluster::Member& other,
                          absl::AnyInvocable<void(absl::StatusOr<bool>)> answered) {
  client_.Call(
      {.url = other.peer_urls.front(), .headers = {}, .body = {}, .below = std::string(kStoppingPath)},
      client_.clock().Now() + kClaimTimeout,
      [answered = std::move(answered)](absl::StatusOr<http::ClientResponse> response) mutable {
        if (!response.ok()) return answered(response.status());
        // etcd does not have the route, and never claims the turn.
        answered(response->status != 404 && response->body != "false");
      });
}

void StopTurn::Finish(bool is_granted) {
  const absl::MutexLock lock(&mutex_);
  --open_requests_;
  if (is_granted) granted_until_ = executor_.clock().Now() + kTurnLength;
}

}  // namespace kvorum::peer
