#include <deque>
#include <functional>
#include <memory>
#include <utility>

#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "api/v3/flat_message.h"
#include "api/v3/stream.h"
#include "api/v3/turns.h"
#include "base/alive.h"
#include "base/wire.h"
#include "proto/rpc.pb.h"
#include "store/apply/request_view.h"

namespace kvorum::api_v3 {
namespace {

/// The header that a lease's answers carry: of the store as it is now.
void ReplyNow(Call call, const google::protobuf::MessageLite& body) {
  member::Member& member = call.member();
  call.ReplyWithBody(member.current_revision(), member.status().term, body.SerializeAsString());
}

void Grant(Call call) {
  etcdserverpb::LeaseGrantRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  request.DiscardUnknownFields();
  if (absl::Status quota = call.member().writes().CheckQuota(apply::kLeaseGrantQuotaCost); !quota.ok()) {
    return call.Fail(quota);
  }
  // Ids that the server picks are positive.
  while (request.id() == 0) {
    request.set_id(static_cast<int64_t>(call.member().writes().NextRequestId().value() & INT64_MAX));
  }
  const std::string encoded = request.SerializeAsString();
  Propose(std::move(call), apply::RequestKind::kLeaseGrant, encoded);
}

void Revoke(Call call) {
  etcdserverpb::LeaseRevokeRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  request.DiscardUnknownFields();
  const std::string encoded = request.SerializeAsString();
  Propose(std::move(call), apply::RequestKind::kLeaseRevoke, encoded);
}

void AnswerTimeToLive(Call call, LeaseId id, const absl::StatusOr<lease::LeaseView>& view) {
  etcdserverpb::LeaseTimeToLiveResponse response;
  response.set_id(id.value());
  if (view.ok()) {
    response.set_ttl(view->remaining_ttl_seconds);
    response.set_grantedttl(view->granted_ttl_seconds);
    const absl::Status allowed = call.core().gate().CheckKeys(call.info(), auth::Access::kRead, view->keys);
    if (!allowed.ok()) return call.Fail(allowed);
    for (const std::string& key : view->keys) response.add_keys(key);
  } else if (absl::IsNotFound(view.status())) {
    response.set_ttl(-1);
  } else {
    return call.Fail(view.status());
  }
  ReplyNow(std::move(call), response);
}

/// The keys exist as a list, as a message and in encoded form at the same time.
int64_t MemoryForKeys(const lease::Lessor& lessor, LeaseId id) {
  constexpr int64_t kOverheadBytes = 100;
  int64_t bytes = 0;
  for (const std::string& key : lessor.KeysOf(id).value_or(std::vector<std::string>()))
    bytes += 3 * std::ssize(key) + kOverheadBytes;
  return bytes;
}

void TimeToLive(Call call) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  const LeaseId id(request.id());
  if (request.keys() && !call.has_reservation()) {
    const int64_t bytes = MemoryForKeys(call.member().lessor(), id);
    if (!TryReserve(call, bytes)) return AwaitMemory(std::move(call), bytes, &TimeToLive);
  }
  member::Member& member = call.member();
  member.leases().TimeToLive(
      id, request.keys(), [call = std::move(call), id](absl::StatusOr<lease::LeaseView> view) mutable {
        http::Loop& loop = call.loop();
        loop.Post([call = std::move(call), id, view = std::move(view)]() mutable {
          if (!view.ok() || view->keys.empty()) return AnswerTimeToLive(std::move(call), id, view);
          // The keys are the leader's: so must be the permissions that they are judged by.
          WhenReadConfirmed(std::move(call), [id, view = std::move(view)](Call confirmed) {
            AnswerTimeToLive(std::move(confirmed), id, view);
          });
        });
      });
}

void AnswerLeases(Call call, const absl::StatusOr<std::vector<LeaseId>>& leases) {
  const Gate& gate = call.core().gate();
  if (const absl::Status admitted = gate.Admit(call.info(), Audience::kUsers); !admitted.ok())
    return call.Fail(admitted);
  etcdserverpb::LeaseLeasesResponse response;
  for (const LeaseId id : *leases) {
    const absl::Status allowed = gate.CheckLease(call.info(), auth::Access::kRead, id);
    if (!allowed.ok()) return call.Fail(allowed);
    response.add_leases()->set_id(id.value());
  }
  ReplyNow(std::move(call), response);
}

void Leases(Call call) {
  member::Member& member = call.member();
  const MonotonicTime deadline = call.Deadline();
  member.leases().List(deadline,
                       AnswerOnLoop<absl::StatusOr<std::vector<LeaseId>>>(std::move(call), &AnswerLeases));
}

/// One LeaseKeepAlive stream: renewals run side by side, their answers leave in the order of the requests.
class KeepAliveHandler final : public grpc::StreamHandler {
 public:
  KeepAliveHandler(Core* core, MethodStats* stats, grpc::StreamWriter& writer)
      : core_(core),
        writer_(writer),
        counter_(core, stats),
        guard_(core, &writer, [this] { End(NoLeaderError()); }) {}

  void OnMessage(std::string_view message) override {
    counter_.Received(message.size());
    FieldValue id;
    static constexpr FieldKind kKinds[] = {FieldKind::kInt64};
    if (ParseFlat(message, kKinds, {&id, 1}) == Form::kMalformed)
      return Break("receive", MalformedRequestError());
    if (LacksMemoryForUnread(writer_)) return Break("send", StreamOverloadError());
    if (waiting_.size() >= kMaxWaiting) {
      return Break("send", absl::ResourceExhaustedError("etcdserver: too many keep-alives at once"));
    }
    const uint64_t number = first_ + waiting_.size();
    // The header is of the time before the renewal.
    waiting_.push_back(
        {.id = LeaseId(static_cast<int64_t>(id.number)), .revision = core_->member().current_revision()});
    if (!core_->gate().closed()) return Renew(number);
    Confirm(number, /*ahead=*/true);
  }

  void OnHalfClose() override {
    half_closed_ = true;
    if (!ended_ && waiting_.empty()) End(absl::OkStatus());
  }

  void OnCancel() override { ended_ = true; }

 private:
  static constexpr size_t kMaxWaiting = 100'000;

  struct Renewal {
    LeaseId id;
    int64_t revision = 0;
    bool done = false;
    int64_t ttl = 0;
  };

  /// The caller is judged by the users and roles that the cluster has now, and by the keys that this member
  /// has attached to the lease. Only a change of users or roles makes the renewal wait for the apply backlog.
  void Confirm(uint64_t number, bool ahead) {
    member::Reads& reads = core_->member().reads();
    if (reads.AreConfirmed()) return Renew(number);
    auto confirmed = [this, &loop = writer_.loop(), alive = alive_.handle(), number,
                      ahead](absl::Status status) {
      loop.Post([this, alive, number, ahead, status = std::move(status)] {
        if (!alive || ended_) return;
        if (!status.ok()) return Renewed(number, status);
        ahead && core_->member().reads().AreUsersChanging() ? Confirm(number, /*ahead=*/false)
                                                            : Renew(number);
      });
    };
    ahead ? reads.ConfirmAhead(MonotonicTime::max(), std::move(confirmed))
          : reads.Confirm(MonotonicTime::max(), std::move(confirmed));
  }

  void Renew(uint64_t number) {
    const LeaseId lease = waiting_[number - first_].id;
    const absl::Status allowed = core_->gate().CheckLease(writer_.info(), auth::Access::kWrite, lease);
    if (!allowed.ok()) return End(ToClientError(allowed));
    http::Loop& loop = writer_.loop();
    core_->member().leases().RenewFor(
        client_, lease, [this, &loop, alive = alive_.handle(), number](absl::StatusOr<int64_t> ttl) {
          // Inside the call, where nothing had to be waited for; elsewhere this may be
          // gone.
          if (loop.InThread()) {
            if (alive) Renewed(number, ttl);
            return;
          }
          loop.Post([this, alive, number, ttl = std::move(ttl)] {
            if (alive) Renewed(number, ttl);
          });
        });
  }

  void Renewed(uint64_t number, const absl::StatusOr<int64_t>& ttl) {
    if (ended_) return;
    // A lease that is gone is answered with no time at all; everything else ends the stream.
    if (!ttl.ok() && !absl::IsNotFound(ttl.status())) return Break("send", ToClientError(ttl.status()));
    Renewal& renewal = waiting_[number - first_];
    renewal.done = true;
    renewal.ttl = ttl.ok() ? *ttl : 0;
    const uint64_t term = core_->member().status().term;
    for (; !waiting_.empty() && waiting_.front().done; waiting_.pop_front(), ++first_) {
      Send(waiting_.front(), term);
    }
    if (half_closed_ && waiting_.empty()) End(absl::OkStatus());
  }

  void Send(const Renewal& renewal, uint64_t term) {
    grpc::Payload payload;
    core_->header().Append(payload.head, renewal.revision, term);
    if (renewal.id != LeaseId(0))
      wire::AppendUint(payload.head, 2, static_cast<uint64_t>(renewal.id.value()));
    if (renewal.ttl != 0) wire::AppendUint(payload.head, 3, static_cast<uint64_t>(renewal.ttl));
    counter_.Sent(payload.size());
    writer_.Send(std::move(payload));
  }

  void Break(const char* type, const absl::Status& status) {
    core_->metrics().stream_failures().With({type, "lease-keepalive"}).Add();
    End(status);
  }

  /// REQUIRES: the caller touches nothing of this afterwards.
  void End(const absl::Status& status) {
    ended_ = true;
    writer_.Finish(status);
  }

  Core* const core_;
  grpc::StreamWriter& writer_;
  /// Connections take turns, however many streams each of them has.
  const member::Leases::Client client_ = std::hash<std::string_view>()(writer_.info().remote);
  StreamCounter counter_;
  std::deque<Renewal> waiting_;  // not answered yet, in the order of the requests
  uint64_t first_ = 0;           // the number of waiting_.front()
  bool half_closed_ = false;
  bool ended_ = false;
  Alive alive_;
  LeaderGuard guard_;
};

}  // namespace

void RegisterLease(Core* core, grpc::Server* server) {
  AddUnary(core, server, "/etcdserverpb.Lease/LeaseGrant", &Grant);
  AddUnary(core, server, "/etcdserverpb.Lease/LeaseRevoke", &Revoke);
  AddUnary(core, server, "/etcdserverpb.Lease/LeaseTimeToLive", &TimeToLive);
  AddUnary(core, server, "/etcdserverpb.Lease/LeaseLeases", &Leases);
  AddStream(core, server, "/etcdserverpb.Lease/LeaseKeepAlive", grpc::MethodKind::kBidiStream,
            &MakeStream<KeepAliveHandler>);
}

}  // namespace kvorum::api_v3
