#include "api/v3/key_calls.h"

#include <string>

#include "node/member/errors.h"

namespace kvorum::api_v3 {
namespace {

using etcdserverpb::TxnRequest;
using etcdserverpb::TxnResponse;

constexpr std::chrono::seconds kRetryPause(1);

/// Proposes as the member itself, and again after a failure. `tried` runs after the first try.
void ProposeUntil(MonotonicTime end, member::Member& member, http::Loop& loop, const std::string& txn,
                  absl::AnyInvocable<void()> tried) {
  auth::Caller root;
  if (member.auth().enabled()) root = {.user = auth::kRoot, .revision = member.auth().revision()};
  auto on_result = [end, &member, &loop, txn, tried = std::move(tried)](const absl::Status& status) mutable {
    tried();
    if (status.ok() || status == member::StoppedError() || loop.clock().Now() >= end) return;
    loop.PostAfter(kRetryPause, [end, &member, &loop, txn] { ProposeUntil(end, member, loop, txn, [] {}); });
  };
  member.writes().Propose({apply::RequestKind::kTxn, txn}, root, MonotonicTime::max(),
                          [&loop, on_result = std::move(on_result)](apply::Result result) mutable {
                            loop.Post([on_result = std::move(on_result),
                                       status = std::move(result.status)]() mutable { on_result(status); });
                          });
}

}  // namespace

void InnerKeyCalls::Write(const TxnRequest& request, std::function<void(absl::StatusOr<TxnResponse>)> done) {
  Start<TxnRequest, TxnResponse>("/etcdserverpb.KV/Txn", request, done,
                                 [this, done](const apply::Result& result) {
                                   call_.reset();  // the timeout error may still be pending
                                   TxnResponse response;
                                   if (!Parse(result.body, &response)) return;
                                   response.mutable_header()->set_revision(result.revision);
                                   done(std::move(response));
                                 });
}

void InnerKeyCalls::Withdraw(const TxnRequest& request, absl::AnyInvocable<void()> done) {
  call_.reset();
  // The key is one that the caller wrote in this call.
  ProposeUntil(loop_.clock().Now() + kCleanupTime, member_, loop_, request.SerializeAsString(),
               std::move(done));
}

void InnerKeyCalls::Watch(const etcdserverpb::WatchCreateRequest& request,
                          Done<etcdserverpb::WatchResponse> on_response) {
  etcdserverpb::WatchRequest wanted;
  *wanted.mutable_create_request() = request;
  auto shared = std::make_shared<Done<etcdserverpb::WatchResponse>>(
      std::move(on_response));  // shared by both callbacks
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
