#pragma once

#include <memory>
#include <string_view>
#include <utility>

#include "api/lock/key_calls.h"
#include "api/lock/queue_place.h"
#include "api/v3/call.h"
#include "api/v3/inner_calls.h"

namespace kvorum::api_v3 {

/// Runs the requests of a lock or an election as inner calls. On the caller's loop only.
class InnerKeyCalls final : public lock::KeyCalls {
 public:
  InnerKeyCalls(grpc::Server* server, const Call& call)
      : calls_(server, call.info(), &call.loop()), member_(call.member()), loop_(call.loop()) {}

  void Grant(const etcdserverpb::LeaseGrantRequest& request,
             Done<etcdserverpb::LeaseGrantResponse> done) override {
    Start("/etcdserverpb.Lease/LeaseGrant", request, std::move(done));
  }
  void Range(const etcdserverpb::RangeRequest& request, Done<etcdserverpb::RangeResponse> done) override {
    Start("/etcdserverpb.KV/Range", request, std::move(done));
  }
  void Txn(const etcdserverpb::TxnRequest& request, Done<etcdserverpb::TxnResponse> done) override {
    Start("/etcdserverpb.KV/Txn", request, std::move(done));
  }
  void Write(const etcdserverpb::TxnRequest& request,
             std::function<void(absl::StatusOr<etcdserverpb::TxnResponse>)> done) override;
  void Withdraw(const etcdserverpb::TxnRequest& request, absl::AnyInvocable<void()> done) override;
  void Watch(const etcdserverpb::WatchCreateRequest& request,
             Done<etcdserverpb::WatchResponse> on_response) override;
  void Cancel() override { call_.reset(); }

 private:
  template <typename Request, typename Response>
  void Start(std::string_view method, const Request& request, Done<Response> done,
             LateResult late = nullptr) {
    call_ = calls_.Start<Response>(
        method, request,
        [this, done = std::move(done)](absl::StatusOr<Response> response) mutable {
          const std::unique_ptr<InnerCall> ended = std::move(call_);
          done(std::move(response));
        },
        std::move(late));
  }

  const InnerCalls calls_;
  member::Member& member_;
  http::Loop& loop_;
  std::unique_ptr<InnerCall> call_;  // the call in progress
};

/// Makes one inner call, and then runs `answer(Call, response)` or fails the call.
template <typename Response, typename Request, typename Answer>
void CallInner(const InnerCalls& calls, Call call, std::string_view method, const Request& request,
               Answer answer) {
  auto pending = std::make_shared<std::unique_ptr<InnerCall>>();  // shared with the callbacks
  call.OnCancel([pending] { pending->reset(); });
  *pending = calls.Start<Response>(
      method, request,
      [call = std::move(call), answer, pending](const absl::StatusOr<Response>& response) mutable {
        const std::unique_ptr<InnerCall> ended = std::move(*pending);
        if (!response.ok()) return call.FailWith(lock::PlainError(response.status()));
        answer(std::move(call), *response);
      });
}

}  // namespace kvorum::api_v3
