#include "sim/leaser.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "fmt/format.h"
#include "sim/clients/users.h"
#include "sim/clients/wire.h"

namespace kvorum::sim {

namespace {

constexpr Instant kMillisecond = 1'000'000;
constexpr Instant kPatience = 2'000 * kMillisecond;
constexpr int64_t kLongestPauseSeconds = 9;
constexpr Instant kMinWay = 20'000;
constexpr Instant kMaxWay = 500'000;

template <typename Response, typename Take>
void CallApi(Node& node, std::string_view method, const google::protobuf::MessageLite& request, Take take) {
  node.wire()->Call(node, "root", fmt::format("/etcdserverpb.Lease/{}", method), request,
                    [take = std::move(take)](const auto& messages) mutable {
                      Response response;
                      if (messages.ok() && response.ParseFromString(messages->front())) take(response);
                    });
}

// Through the API, or by calling the member. `take` runs only where there is an answer.

template <typename Response, typename Take>
void Propose(Node& node, apply::RequestKind kind, std::string_view method,
             const google::protobuf::MessageLite& request, Take take) {
  if (node.wire() != nullptr) return CallApi<Response>(node, method, request, std::move(take));
  member::Member& member = *node.member();
  member.writes().Propose({kind, request.SerializeAsString()}, IdentityAt(member, "root"),
                          MonotonicTime::max(),
                          [take = std::move(take)](const apply::Result& result) mutable {
                            Response response;
                            if (!result.status.ok() || !response.ParseFromString(result.body)) return;
                            response.mutable_header()->set_revision(result.revision);
                            take(response);
                          });
}

void ListLeases(Node& node, absl::AnyInvocable<void(std::set<int64_t>)> take) {
  if (node.wire() != nullptr) {
    return CallApi<etcdserverpb::LeaseLeasesResponse>(node, "LeaseLeases", etcdserverpb::LeaseLeasesRequest(),
                                                      [take = std::move(take)](const auto& response) mutable {
                                                        std::set<int64_t> ids;
                                                        for (const auto& lease : response.leases())
                                                          ids.insert(lease.id());
                                                        take(std::move(ids));
                                                      });
  }
  node.member()->leases().List(MonotonicTime::max(), [take = std::move(take)](const auto& leases) mutable {
    if (!leases.ok()) return;
    std::set<int64_t> ids;
    for (const LeaseId id : *leases) ids.insert(id.value());
    take(std::move(ids));
  });
}

/// `take` gets 0 where there is no such lease.
void RenewLease(Node& node, LeaseId id, absl::AnyInvocable<void(int64_t ttl)> take) {
  if (node.wire() != nullptr) {
    etcdserverpb::LeaseKeepAliveRequest request;
    request.set_id(id.value());
    return CallApi<etcdserverpb::LeaseKeepAliveResponse>(
        node, "LeaseKeepAlive", request,
        [take = std::move(take)](const auto& response) mutable { take(response.ttl()); });
  }
  node.member()->leases().Renew(id, [take = std::move(take)](const absl::StatusOr<int64_t>& ttl) mutable {
    if (ttl.ok() || ttl.status().message() == "lease not found") take(ttl.value_or(0));
  });
}

}  // namespace

Leaser::Leaser(uint64_t id, Scheduler* scheduler, Client::Nodes nodes, History* history)
    : id_(id), scheduler_(scheduler), nodes_(std::move(nodes)), history_(history) {}

void Leaser::Start() {
  scheduler_->After(scheduler_->Between(0, 3'000 * kMillisecond), [this] { Grant(); });
}

void Leaser::Again() {
  Call(
      [this, invoked = scheduler_->now()](Node& node, auto answer) {
        ListLeases(node, [this, invoked, answer = std::move(answer)](std::set<int64_t> leases) mutable {
          answer([this, invoked, leases = std::move(leases)] {
            history_->lease_listings.push_back(
                {.invoked = invoked, .returned = scheduler_->now(), .leases = leases});
          });
        });
      },
      [this](bool) { scheduler_->After(scheduler_->Between(0, 4'000 * kMillisecond), [this] { Grant(); }); });
}

void Leaser::Call(absl::AnyInvocable<void(Node&, absl::AnyInvocable<void(absl::AnyInvocable<void()>)>)> ask,
                  Then then) {
  const std::vector<Node*>& nodes = nodes_();
  Node* node = nodes[scheduler_->chance().Below(nodes.size())];
  const uint64_t call = ++call_;
  auto waiting = std::make_shared<Then>(std::move(then));
  const auto finish = [this, call, waiting](bool answered) {
    if (call != call_ || !*waiting) return;
    Then told = std::exchange(*waiting, nullptr);
    told(answered);
  };
  scheduler_->After(kPatience, [finish] { finish(false); });
  scheduler_->After(
      scheduler_->Between(kMinWay, kMaxWay),
      [this, node, call, waiting, finish, start = node->starts(), ask = std::move(ask)]() mutable {
        if (!node->ready() || node->starts() != start) return;
        ask(*node, [this, node, start, call, waiting, finish](absl::AnyInvocable<void()> take) {
          scheduler_->After(scheduler_->Between(kMinWay, kMaxWay),
                            [this, node, start, call, waiting, finish, take = std::move(take)]() mutable {
                              if (call != call_ || !*waiting || !node->up() || node->starts() != start)
                                return;
                              take();
                              finish(true);
                            });
        });
      });
}

void Leaser::Grant() {
  if (stopped_) return;
  revoked_ = false;
  at_ = history_->leases.size();
  history_->leases.emplace_back();
  lease().id = static_cast<int64_t>(id_ << 32 | ++leases_);
  lease().ttl_seconds = 2 + static_cast<int64_t>(scheduler_->chance().Below(8));
  if (scheduler_->chance().OneIn(1, 8)) lease().ttl_seconds *= 100;
  lease().granted_invoked = scheduler_->now();
  etcdserverpb::LeaseGrantRequest request;
  request.set_id(lease().id);
  request.set_ttl(lease().ttl_seconds);
  Call(
      [this, request](Node& node, auto answer) mutable {
        Propose<etcdserverpb::LeaseGrantResponse>(
            node, apply::RequestKind::kLeaseGrant, "LeaseGrant", request,
            [this, answer = std::move(answer)](const auto& response) mutable {
              answer([this, ttl = response.ttl()] {
                lease().ttl_seconds = ttl;
                lease().granted = scheduler_->now();
              });
            });
      },
      [this](bool answered) {
        if (!answered) return Again();
        Put(1 + scheduler_->chance().Below(3));
      });
}

void Leaser::Put(uint64_t left) {
  if (left == 0) return revoked_ ? Again() : Renew(scheduler_->chance().Below(8));
  etcdserverpb::PutRequest request;
  request.set_key(fmt::format("l{}.{}", id_, scheduler_->chance().Below(4)));
  request.set_value(fmt::format("{}.{}", id_, ++values_));
  request.set_lease(lease().id);
  const size_t at = history_->operations.size();
  Operation& operation = history_->operations.emplace_back();
  operation.client = id_;
  operation.invoked = scheduler_->now();
  operation.request = request;
  Call(
      [this, at, request](Node& node, auto answer) mutable {
        member::Member& member = *node.member();
        history_->operations[at].member = member.id();
        Ask(node, request,
            [this, at, answer = std::move(answer)](absl::StatusOr<Operation::Response> got) mutable {
              if (!got.ok() && got.status().message() != "lease not found") return;
              answer([this, at, got = std::move(got)] {
                Operation& done = history_->operations[at];
                done.returned = scheduler_->now();
                done.outcome = got.ok() ? Operation::Outcome::kAnswered : Operation::Outcome::kRefused;
                if (got.ok()) done.response = *got;
                if (!got.ok()) done.error = std::string(got.status().message());
              });
            });
      },
      [this, left](bool) { Put(left - 1); });
}

void Leaser::Renew(uint64_t left) {
  if (stopped_) return;
  if (left == 0) {
    if (revoked_) return Again();
    if (scheduler_->chance().OneIn(1, 2)) return Revoke();
    // Forgotten: it ends by its time. The next one comes when it may be over, or before.
    return Again();
  }
  // Some renew late, when the lease has got a countdown.
  const Instant ttl = std::min(lease().ttl_seconds, kLongestPauseSeconds) * 1'000 * kMillisecond;
  const Instant pause = scheduler_->chance().OneIn(1, 4) ? ttl : ttl / 3;
  scheduler_->After(scheduler_->Between(pause / 10, pause), [this, left] {
    const size_t at = lease().renewals.size();
    lease().renewals.push_back({.invoked = scheduler_->now()});
    Call(
        [this, at, id = LeaseId(lease().id)](Node& node, auto answer) {
          RenewLease(node, id, [this, at, answer = std::move(answer)](int64_t ttl) mutable {
            answer([this, at, ttl] {
              lease().renewals[at].returned = scheduler_->now();
              lease().renewals[at].ttl_seconds = ttl;
            });
          });
        },
        [this, left](bool) { Renew(left - 1); });
  });
}

void Leaser::Revoke() {
  etcdserverpb::LeaseRevokeRequest request;
  request.set_id(lease().id);
  lease().revoke_invoked = scheduler_->now();
  Call(
      [this, request](Node& node, auto answer) mutable {
        Propose<etcdserverpb::LeaseRevokeResponse>(
            node, apply::RequestKind::kLeaseRevoke, "LeaseRevoke", request,
            [this, answer = std::move(answer)](const auto& response) mutable {
              answer([this, revision = response.header().revision()] {
                lease().revoked = scheduler_->now();
                lease().revoked_revision = revision;
              });
            });
      },
      [this](bool answered) {
        revoked_ = answered;
        if (!answered || scheduler_->chance().OneIn(1, 3)) return Again();
        UseRevoked();
      });
}

void Leaser::UseRevoked() {
  scheduler_->After(scheduler_->Between(0, 8'000 * kMillisecond), [this] {
    if (stopped_) return;
    if (scheduler_->chance().OneIn(1, 2)) return Put(1);
    Renew(1);
  });
}

}  // namespace kvorum::sim
