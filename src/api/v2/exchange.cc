#include "api/v2/exchange.h"

#include "api/v2/http_status.h"
#include "base/alive.h"
#include "base/status.h"
#include "store/cluster/cluster.h"

namespace kvorum::api_v2 {
namespace {

class GatedSink final : public http::RequestSink {
 public:
  GatedSink(const RoutedRequest& call, const Gate& gate, Serve serve)
      : writer_(call.writer),
        request_(call.request),
        gate_(gate),
        exchange_(std::make_shared<Exchange>(call.writer)),
        serve_(std::move(serve)),
        has_body_(gate.body_limit == 0) {}
  ~GatedSink() override {
    exchange_->Gone();
    Release();
  }

  void Check() {
    allowed_ = gate_.access == nullptr;
    is_checked_ = gate_.access != nullptr && gate_.access->enabled();
    if (gate_.v3 == nullptr) return CheckV2();
    http::CheckRoot(*gate_.v3, request_, writer_.loop(),
                    [this, alive = alive_.handle()](http::RootVerdict verdict) {
                      if (!alive || !serve_) return;
                      if (verdict == http::RootVerdict::kOpen) return CheckV2();
                      if (verdict == http::RootVerdict::kUnknown) {
                        return Refuse(kUnavailable, "the credentials cannot be checked now, try again");
                      }
                      OnVerdict(verdict == http::RootVerdict::kRoot ? Verdict::kAllowed : Verdict::kDenied);
                    });
  }

  void OnData(std::string_view data) override {
    if (!serve_ || has_body_) return;
    if (data.size() > gate_.body_limit - body_.size()) return Refuse(kTooLarge, "request body too large");
    if (!writer_.Keep(static_cast<ptrdiff_t>(data.size()))) {
      return Refuse(kUnavailable, "too many request bytes on this connection");
    }
    body_.append(data);
    kept_ += data.size();
  }
  void OnEnd() override {
    // A client can hold its body back until long after its user was removed.
    const bool is_verdict_old = !std::exchange(has_body_, true) && allowed_ && serve_;
    is_verdict_old ? Check() : ServeIfReady();
  }
  void OnAbort() override {
    exchange_->Gone();
    serve_ = nullptr;
    ticket_.reset();
  }

 private:
  void CheckV2() {
    if (gate_.access == nullptr) return ServeIfReady();
    ticket_ = gate_.access->CheckRoot(request_, writer_, [this](Verdict verdict) { OnVerdict(verdict); });
  }
  void OnVerdict(Verdict verdict) {
    if (!serve_) return;
    switch (verdict) {
      case Verdict::kDenied:
        return Refuse(kUnauthorized, kDeniedText);
      case Verdict::kBusy:
        return Refuse(kUnavailable, kBusyText);
      case Verdict::kAllowed:
        allowed_ = true;
        ServeIfReady();
    }
  }
  void Refuse(int status, std::string_view text) {
    serve_ = nullptr;
    body_ = std::string();
    Release();
    exchange_->ReplyMessage(status, text);
  }
  void ServeIfReady() {
    if (!serve_ || !has_body_ || !allowed_) return;
    if (const absl::Status admitted = writer_.Admit(is_checked_, body_.size()); !admitted.ok())
      return Refuse(kTooManyRequests, MessageView(admitted));
    Release();
    std::exchange(serve_, nullptr)(exchange_, std::move(body_));
  }
  void Release() {
    if (kept_ > 0) writer_.Keep(-static_cast<ptrdiff_t>(std::exchange(kept_, 0)));
  }

  http::ResponseWriter& writer_;
  const http::Request& request_;
  const Gate gate_;
  const ExchangePtr exchange_;
  Serve serve_;  // empty once served or refused
  bool has_body_;
  bool allowed_ = false;
  bool is_checked_ = false;
  std::string body_;
  size_t kept_ = 0;  // bytes that the connection accounts for
  std::unique_ptr<AccessControl::Ticket> ticket_;
  Alive alive_;
};

}  // namespace

void Exchange::ReplyJson(int status, std::string_view body) {
  if (writer_ == nullptr) return;
  headers_.emplace_back("content-type", "application/json");
  writer_->Reply(status, std::move(headers_), body);
}

void Exchange::ReplyMessage(int status, std::string_view message) {
  if (writer_ != nullptr) api_v2::ReplyMessage(*writer_, status, message, std::move(headers_));
}

void Exchange::ReplyNoContent() {
  if (writer_ != nullptr) writer_->SendOnlyHead(kNoContent, headers_);
}

void Exchange::ReplyText(int status, std::string_view text) {
  if (writer_ == nullptr) return;
  headers_.emplace_back("content-type", "text/plain; charset=utf-8");
  writer_->Reply(status, std::move(headers_), text);
}

void Exchange::ReplyPlain(int status, std::string_view text) {
  if (writer_ == nullptr) return;
  headers_.emplace_back("content-type", "text/plain; charset=utf-8");
  headers_.emplace_back("x-content-type-options", "nosniff");
  writer_->Reply(status, std::move(headers_), std::string(text) + "\n");
}

void AddClusterId(Exchange& exchange, ClusterId id) {
  exchange.AddHeader("x-etcd-cluster-id", cluster::IdText(id.value()));
}

std::unique_ptr<http::RequestSink> StartGated(const RoutedRequest& call, const Gate& gate, Serve serve) {
  auto sink = std::make_unique<GatedSink>(call, gate, std::move(serve));
  sink->Check();
  return sink;
}

}  // namespace kvorum::api_v2
