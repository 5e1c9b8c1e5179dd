#include <memory>
#include <string>
#include <utility>

#include "api/v3/call.h"
#include "api/v3/core.h"
#include "api/v3/errors.h"
#include "api/v3/key_calls.h"
#include "proto/v3lock.pb.h"

namespace kvorum::api_v3 {
namespace {

using lock::QueuePlace;
using v3lockpb::LockRequest;
using v3lockpb::LockResponse;
using v3lockpb::UnlockRequest;
using v3lockpb::UnlockResponse;

void Lock(grpc::Server* server, Call call) {
  LockRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  if (!call.Reserve(kWaiterBytes + 2 * call.request().size())) return call.Refuse();
  auto place = std::make_shared<QueuePlace>(std::make_unique<InnerKeyCalls>(server, call),
                                            QueuePlace::Options{.name = request.name(),
                                                                .lease = request.lease(),
                                                                .value = "",
                                                                .lost_error = "mutex: session is expired"});
  call.OnCancel([place] { place->Leave(); });
  QueuePlace& entering = *place;
  entering.Enter([place = std::move(place), call = std::move(call)](const absl::Status& status) mutable {
    if (!status.ok()) return call.FailWith(status);
    LockResponse response;
    *response.mutable_header() = place->held();
    response.set_key(place->key());
    call.Reply(response.header().revision(), response);
  });
}

void Unlock(grpc::Server* server, Call call) {
  UnlockRequest request;
  if (!Parse(call.request(), &request)) return call.FailWith(MalformedRequestError());
  etcdserverpb::DeleteRangeRequest remove;
  remove.set_key(request.key());
  const InnerCalls calls(server, call.info(), &call.loop());
  CallInner<etcdserverpb::DeleteRangeResponse>(
      calls, std::move(call), "/etcdserverpb.KV/DeleteRange", remove,
      [](Call answered, const etcdserverpb::DeleteRangeResponse& removed) {
        UnlockResponse response;
        *response.mutable_header() = removed.header();
        answered.Reply(response.header().revision(), response);
      });
}

}  // namespace

void RegisterLock(Core* core, grpc::Server* server) {
  AddUnary(core, server, "/v3lockpb.Lock/Lock", [server](Call call) { Lock(server, std::move(call)); });
  AddUnary(core, server, "/v3lockpb.Lock/Unlock", [server](Call call) { Unlock(server, std::move(call)); });
}

}  // namespace kvorum::api_v3
