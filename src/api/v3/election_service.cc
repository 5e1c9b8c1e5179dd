#include <memory>
#include <string>
#include <utility>

#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "api/v3/key_calls.h"
#include "api/v3/stream.h"
#include "base/prefix.h"
#include "proto/v3election.pb.h"

namespace kvorum::api_v3 {
namespace {

using etcdserverpb::RangeResponse;
using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;
using lock::QueuePlace;
using v3electionpb::LeaderKey;
using v3electionpb::LeaderRequest;
using v3electionpb::LeaderResponse;

constexpr const char* kNotLeader = "election: not leader";

absl::Status LeaderMissingError() { return absl::UnknownError(R"("leader" field must be provided)"); }

void Campaign(grpc::Server* server, Call call) {
  v3electionpb::CampaignRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (!call.Reserve(kWaiterBytes + 2 * call.request().size())) return call.Refuse();
  auto place = std::make_shared<QueuePlace>(std::make_unique<InnerKeyCalls>(server, call),
                                            QueuePlace::Options{.name = request.name(),
                                                                .lease = request.lease(),
                                                                .value = request.value(),
                                                                .lost_error = kNotLeader});
  call.OnCancel([place] { place->Leave(); });
  QueuePlace& entering = *place;
  entering.Enter([place = std::move(place), call = std::move(call),
                  name = request.name()](const absl::Status& status) mutable {
    if (!status.ok()) return call.FailWith(status);
    v3electionpb::CampaignResponse response;
    *response.mutable_header() = place->entered();
    LeaderKey* const leader = response.mutable_leader();
    leader->set_name(name);
    leader->set_key(place->key());
    leader->set_rev(place->revision());
    leader->set_lease(place->lease());
    call.Reply(response.header().revision(), response);
  });
}

/// A transaction that succeeds only if `leader` is still the leader.
TxnRequest IfLeading(const LeaderKey& leader) { return lock::IfCreatedAt(leader.key(), leader.rev()); }

void Proclaim(grpc::Server* server, Call call) {
  v3electionpb::ProclaimRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (!request.has_leader()) return call.FailWith(LeaderMissingError());
  // Revision 0 would match a missing key, and the put would create that key.
  if (request.leader().rev() <= 0) return call.FailWith(absl::UnknownError(kNotLeader));
  TxnRequest txn = IfLeading(request.leader());
  etcdserverpb::PutRequest* const put = txn.add_success()->mutable_request_put();
  put->set_key(request.leader().key());
  put->set_value(request.value());
  // Without a lease the key would lead for ever.
  request.leader().lease() == 0 ? put->set_ignore_lease(true) : put->set_lease(request.leader().lease());
  const InnerCalls calls(server, call.info(), &call.loop());
  CallInner<TxnResponse>(calls, std::move(call), "/etcdserverpb.KV/Txn", txn,
                         [](Call answered, const TxnResponse& done) {
                           if (!done.succeeded()) return answered.FailWith(absl::UnknownError(kNotLeader));
                           v3electionpb::ProclaimResponse response;
                           *response.mutable_header() = done.header();
                           answered.Reply(response.header().revision(), response);
                         });
}

void Resign(grpc::Server* server, Call call) {
  v3electionpb::ResignRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (!request.has_leader()) return call.FailWith(LeaderMissingError());
  TxnRequest txn = IfLeading(request.leader());
  txn.add_success()->mutable_request_delete_range()->set_key(request.leader().key());
  const InnerCalls calls(server, call.info(), &call.loop());
  CallInner<TxnResponse>(calls, std::move(call), "/etcdserverpb.KV/Txn", txn,
                         [](Call answered, const TxnResponse& done) {
                           v3electionpb::ResignResponse response;
                           *response.mutable_header() = done.header();
                           answered.Reply(response.header().revision(), response);
                         });
}

void Leader(grpc::Server* server, Call call) {
  LeaderRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  const InnerCalls calls(server, call.info(), &call.loop());
  CallInner<RangeResponse>(calls, std::move(call), "/etcdserverpb.KV/Range",
                           lock::OldestUnder(request.name() + "/"),
                           [](Call answered, const RangeResponse& found) {
                             if (found.kvs().empty())
                               return answered.FailWith(absl::UnknownError("election: no leader"));
                             LeaderResponse response;
                             *response.mutable_header() = found.header();
                             *response.mutable_kv() = found.kvs(0);
                             answered.Reply(response.header().revision(), response);
                           });
}

/// Serves an Observe stream, which reports each leader and each proclaimed value.
class ObserveHandler final : public grpc::StreamHandler {
 public:
  ObserveHandler(Core* core, MethodStats* stats, grpc::Server* server, grpc::StreamWriter& writer)
      : writer_(writer), counter_(core, stats), calls_(server, writer.info(), &writer.loop()) {}

  void OnMessage(std::string_view message) override {
    counter_.Received(message.size());
    LeaderRequest request;
    if (!Parse(message, &request)) return End(MalformedRequestError());
    prefix_ = request.name() + "/";
    FindLeader();
  }
  void OnHalfClose() override {}
  void OnCancel() override {
    ended_ = true;
    call_.reset();
  }

 private:
  void FindLeader() {
    call_ = calls_.Start<RangeResponse>("/etcdserverpb.KV/Range", lock::OldestUnder(prefix_),
                                        [this](const absl::StatusOr<RangeResponse>& found) {
                                          const std::unique_ptr<InnerCall> ended = std::move(call_);
                                          if (!found.ok()) return End(lock::PlainError(found.status()));
                                          if (found->kvs().empty()) {
                                            leader_.clear();
                                            return Follow(found->header().revision() + 1);
                                          }
                                          leader_ = found->kvs(0).key();
                                          SendLeader(found->header(), found->kvs(0));
                                          Follow(found->header().revision() + 1);
                                        });
  }

  /// Watches the leader's key, or all candidates if there is no leader.
  void Follow(int64_t revision) {
    etcdserverpb::WatchRequest request;
    auto* const create = request.mutable_create_request();
    create->set_key(leader_.empty() ? prefix_ : leader_);
    if (leader_.empty()) create->set_range_end(PrefixEnd(prefix_));
    create->set_start_revision(revision);
    call_ = calls_.Open(
        "/etcdserverpb.Watch/Watch", request.SerializeAsString(),
        [this](std::string_view message) {
          etcdserverpb::WatchResponse response;
          if (Parse(message, &response)) OnEvents(response);
        },
        [this](const absl::Status& status) { End(lock::PlainError(status)); });
  }

  void OnEvents(const etcdserverpb::WatchResponse& response) {
    if (response.canceled() && response.compact_revision() == 0) return End(lock::CancelError(response));
    bool changed = response.canceled();
    for (const mvccpb::Event& event : response.events()) {
      if (changed) break;
      // The oldest candidate becomes the leader, so the queue has to be read again.
      changed = leader_.empty() || event.type() == mvccpb::Event::DELETE;
      if (!changed) SendLeader(response.header(), event.kv());
    }
    if (!changed) return;
    call_.reset();
    FindLeader();
  }

  void SendLeader(const etcdserverpb::ResponseHeader& header, const mvccpb::KeyValue& leader) {
    LeaderResponse response;
    *response.mutable_header() = header;
    *response.mutable_kv() = leader;
    grpc::Payload payload;
    payload.head = response.SerializeAsString();
    counter_.Sent(payload.size());
    writer_.Send(std::move(payload));
    if (LacksMemoryForUnread(writer_)) End(StreamOverloadError());
  }

  void End(const absl::Status& status) {
    if (std::exchange(ended_, true)) return;
    writer_.Finish(status);
  }

  grpc::StreamWriter& writer_;
  StreamCounter counter_;
  const InnerCalls calls_;
  std::string prefix_;
  std::string leader_;  // the leader's key; empty if there is no leader
  bool ended_ = false;
  std::unique_ptr<InnerCall> call_;
};

}  // namespace

void RegisterElection(Core* core, grpc::Server* server) {
  const auto add = [&](std::string_view method, void (*implementation)(grpc::Server*, Call)) {
    AddUnary(core, server, fmt::format("/v3electionpb.Election/{}", method),
             [server, implementation](Call call) { implementation(server, std::move(call)); });
  };
  add("Campaign", &Campaign);
  add("Proclaim", &Proclaim);
  add("Leader", &Leader);
  add("Resign", &Resign);
  AddStream(core, server, "/v3electionpb.Election/Observe", grpc::MethodKind::kServerStream,
            [server](Core* shared, MethodStats* stats, grpc::StreamWriter& writer) {
              return std::make_unique<ObserveHandler>(shared, stats, server, writer);
            });
}

}  // namespace kvorum::api_v3
