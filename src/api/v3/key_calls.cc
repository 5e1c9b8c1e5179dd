#include "api/v3/key_calls.h"

namespace kvorum::api_v3 {

void InnerKeyCalls::Withdraw(const etcdserverpb::TxnRequest& request, Done<etcdserverpb::TxnResponse> done) {
  call_.reset();
  // As the member itself: the key is one that the caller wrote in this call.
  auth::Caller root;
  if (member_.auth().enabled()) root = {.user = auth::kRoot, .revision = member_.auth().revision()};
  member_.Propose({apply::RequestKind::kTxn, request.SerializeAsString()}, root, MonotonicTime::max(),
                  [&loop = loop_, done = std::move(done)](apply::Result result) mutable {
                    loop.Post([done = std::move(done), status = std::move(result.status)]() mutable {
                      if (!status.ok()) return done(status);
                      done(etcdserverpb::TxnResponse());
                    });
                  });
}

void InnerKeyCalls::Watch(const etcdserverpb::WatchCreateRequest& request,
                          Done<etcdserverpb::WatchResponse> told) {
  etcdserverpb::WatchRequest wanted;
  *wanted.mutable_create_request() = request;
  auto shared =
      std::make_shared<Done<etcdserverpb::WatchResponse>>(std::move(told));  // by both ends of the call
  call_ = calls_.Open(
      "/etcdserverpb.Watch/Watch", wanted.SerializeAsString(),
      [shared](std::string_view message) {
        etcdserverpb::WatchResponse response;
        if (Parse(message, &response)) (*shared)(std::move(response));
      },
      [this, shared](const absl::Status& status) {
        const std::unique_ptr<InnerCall> ended = std::move(call_);
        (*shared)(status.ok() ? absl::UnavailableError("the watch ended") : status);
      });
}

}  // namespace kvorum::api_v3
