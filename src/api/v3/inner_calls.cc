#include "api/v3/inner_calls.h"

#include "base/alive.h"
#include "base/check.h"
#include "net/grpc/framing.h"
#include "net/grpc/metadata.h"

namespace kvorum::api_v3 {
namespace {

struct InnerRequest final : http::Request {
  InnerRequest(std::string_view name, std::shared_ptr<const http::Request> from,
               LateResult late_result = nullptr)
      : method_name(name), caller(std::move(from)), late(std::move(late_result)) {
    protocol = http::Protocol::kHttp2;
    method = "POST";
    path = method_name;
    authority = caller->authority;
    remote = caller->remote;
    secure = caller->secure;
    client = caller->client;
    common_name = caller->common_name;
    headers.emplace_back("content-type", "application/grpc");
    headers.emplace_back("te", "trailers");
    for (const std::string_view kept :
         {"token", "authorization", "client-api-version", "grpcgateway-accept"}) {
      if (const std::string_view* value = caller->Find(kept)) headers.emplace_back(kept, *value);
    }
  }

  const std::string method_name;
  const std::shared_ptr<const http::Request> caller;  // owns the strings
  const LateResult late;
};

/// Receives the response of an inner call. The server may respond synchronously, so the callbacks are
/// deferred to a later turn of the loop.
class Exchange final : public InnerCall, private http::ResponseWriter {
 public:
  Exchange(http::Loop* loop, InnerCalls::OnMessage on_message, InnerCalls::OnEnd on_end)
      : loop_(*loop), callbacks_(std::make_shared<Callbacks>(std::move(on_message), std::move(on_end))) {}
  ~Exchange() override {
    alive_.End();  // before the sink is notified
    if (sink_ != nullptr && !std::exchange(finished_, true)) sink_->OnAbort();
  }

  void Begin(grpc::Server& server, std::shared_ptr<const http::Request> request, std::string_view message,
             bool last) {
    request_ = std::move(request);
    sink_ = server.Start(*request_, *this);
    std::string frame;
    grpc::AppendMessage(frame, message);
    if (!finished_) sink_->OnData(frame);
    if (!finished_ && last) sink_->OnEnd();
  }

 private:
  /// A callback may destroy the exchange.
  struct Callbacks {
    Callbacks(InnerCalls::OnMessage message, InnerCalls::OnEnd end)
        : on_message(std::move(message)), on_end(std::move(end)) {}
    InnerCalls::OnMessage on_message;
    InnerCalls::OnEnd on_end;
  };

  http::Loop& loop() override { return loop_; }
  void SendHead(int, const http::Headers&) override {}
  void SendOnlyHead(int, const http::Headers& headers) override { Finish(grpc::StatusOf(headers)); }
  void Send(Bytes data) override {
    const absl::Status status = reader_.Feed(data.view(), [this](std::string_view message) {
      loop_.Post([callbacks = callbacks_, alive = alive_.handle(), kept = std::string(message)] {
        if (alive) callbacks->on_message(kept);
      });
      return true;
    });
    KVORUM_CHECK(status.ok(), "a response of our own: {}", status.ToString());
  }
  void End(const http::Headers& trailers) override { Finish(grpc::StatusOf(trailers)); }
  void Abort(uint32_t code) override {
    Finish(code == http::kHttp2RefusedStream
               ? absl::UnavailableError("etcdserver: the response was interrupted")
               : absl::DeadlineExceededError("context deadline exceeded"));
  }
  size_t buffered() const override { return 0; }
  void PauseInput() override {}
  void ResumeInput() override {}
  bool Keep(ptrdiff_t) override { return true; }

  void Finish(absl::Status status) {
    if (std::exchange(finished_, true)) return;
    loop_.Post([callbacks = callbacks_, alive = alive_.handle(), status = std::move(status)] {
      if (alive) callbacks->on_end(status);
    });
  }

  http::Loop& loop_;
  const std::shared_ptr<Callbacks> callbacks_;  // shared with the loop's tasks
  Alive alive_;
  grpc::MessageReader reader_{SIZE_MAX, ""};
  bool finished_ = false;
  std::shared_ptr<const http::Request> request_;
  std::unique_ptr<http::RequestSink> sink_;  // last: uses this as its writer
};

}  // namespace

bool IsInner(const grpc::CallInfo& info) {
  return dynamic_cast<const InnerRequest*>(info.request.get()) != nullptr;
}

const LateResult* LateResultOf(const grpc::CallInfo& info) {
  const auto* const inner = dynamic_cast<const InnerRequest*>(info.request.get());
  return inner != nullptr && inner->late ? &inner->late : nullptr;
}

std::unique_ptr<InnerCall> InnerCalls::Start(std::string_view method, std::string_view request, Done done,
                                             LateResult late) const {
  struct Answer {
    Done done;
    std::string response;
  };
  auto answer = std::make_shared<Answer>();  // shared by the two callbacks
  answer->done = std::move(done);
  auto exchange = std::make_unique<Exchange>(
      loop_, [answer](std::string_view message) { answer->response = message; },
      [answer](const absl::Status& status) {
        Done ended = std::move(answer->done);
        if (!status.ok()) return ended(status);
        ended(std::move(answer->response));
      });
  exchange->Begin(*server_, std::make_shared<InnerRequest>(method, caller_, std::move(late)), request,
                  /*last=*/true);
  return exchange;
}

std::unique_ptr<InnerCall> InnerCalls::Open(std::string_view method, std::string_view request,
                                            OnMessage on_message, OnEnd on_end) const {
  auto exchange = std::make_unique<Exchange>(loop_, std::move(on_message), std::move(on_end));
  exchange->Begin(*server_, std::make_shared<InnerRequest>(method, caller_), request, /*last=*/false);
  return exchange;
}

}  // namespace kvorum::api_v3
