#include "api/gateway/gateway.h"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "api/gateway/json_response.h"
#include "api/gateway/routes.h"
#include "api/gateway/transcoder.h"
#include "api/gateway/websocket.h"
#include "base/check.h"
#include "fmt/format.h"
#include "net/admission/client.h"
#include "net/grpc/framing.h"
#include "net/grpc/metadata.h"
#include "net/http/browser.h"

namespace kvorum::api_gateway {
namespace {

constexpr std::string_view kMetadataPrefix = "grpc-metadata-";

/// Headers of HTTP's own that a call sees with the prefix "grpcgateway-" (docs/internals/etcd/v3-api.md,
/// "Headers through the gateway"). All but "accept", by which a server knows calls of a gateway elsewhere:
/// its certificate is not the caller's.
constexpr std::array<std::string_view, 21> kForwarded = {"accept-charset",
                                                         "accept-language",
                                                         "accept-ranges",
                                                         "authorization",
                                                         "cache-control",
                                                         "content-type",
                                                         "cookie",
                                                         "date",
                                                         "expect",
                                                         "from",
                                                         "host",
                                                         "if-match",
                                                         "if-modified-since",
                                                         "if-none-match",
                                                         "if-schedule-tag-match",
                                                         "if-unmodified-since",
                                                         "max-forwards",
                                                         "origin",
                                                         "pragma",
                                                         "referer",
                                                         "user-agent"};

/// Of a Grpc-Timeout: the gateway has none and zero mean the same.
bool IsEndless(std::string_view timeout) {
  return timeout.empty() || grpc::ParseTimeout(timeout) == std::chrono::nanoseconds(0);
}

/// A WebSocket passes its request on as a POST, with its own headers.
bool HasChunks(const http::Request& request) {
  return request.protocol == http::Protocol::kHttp1 && request.Find("sec-websocket-key") == nullptr;
}

/// The call's request as the gRPC server sees it.
struct CallRequest final : http::Request {
  CallRequest(const http::Request& outer, const Route& route) : outer(outer.shared_from_this()) {
    protocol = http::Protocol::kHttp2;
    method = "POST";
    path = route.method;
    authority = outer.authority;
    remote = outer.remote;
    // Every secure call counts as a login by certificate. As in etcd, a JSON caller whose certificate has no
    // name is not logged in. Neither is the page of another site.
    secure = outer.secure && !outer.common_name.empty() && !http::IsCrossOrigin(outer);
    client = outer.client;
    if (secure) common_name = outer.common_name;
    Add("content-type", "application/grpc");
    Add("te", "trailers");
    std::string forwarded_for;
    for (const auto& [name, value] : outer.headers) {
      if (name == "grpc-timeout" && !IsEndless(value)) Add(name, value);
      if (name == "authorization") Add(name, value);
      if (name == "x-forwarded-for") forwarded_for = value;
      if (name.starts_with(kMetadataPrefix) && name.size() > kMetadataPrefix.size()) {
        Add(name.substr(kMetadataPrefix.size()), value);
      } else if (std::find(kForwarded.begin(), kForwarded.end(), name) != kForwarded.end()) {
        Add(fmt::format("grpcgateway-{}", name), value);
      }
    }
    const std::string_view host = outer.remote.substr(0, outer.remote.rfind(':'));
    Add("x-forwarded-for",
        forwarded_for.empty() ? std::string(host) : fmt::format("{}, {}", forwarded_for, host));
    Add("x-forwarded-host", outer.authority);
  }

  void Add(std::string_view name, std::string_view value) {
    texts.push_back(std::make_unique<std::pair<std::string, std::string>>(name, value));
    headers.emplace_back(texts.back()->first, texts.back()->second);
  }

  std::vector<std::unique_ptr<std::pair<std::string, std::string>>> texts;  // what `headers` points into
  const std::shared_ptr<const http::Request> outer;
};

/// One call: takes JSON from the HTTP request, hands messages to the gRPC server, and gets its response, for
/// which it is the writer.
class CallSink final : public http::RequestSink, private http::ResponseWriter {
 public:
  CallSink(const Route& route, const GatewayOptions& options, http::ResponseWriter& writer,
           const http::Request& request)
      : route_(route),
        writer_(writer),
        splitter_(options.max_request_bytes),
        response_(route, writer, request.client.get(), HasChunks(request), options.error_fields) {}
  ~CallSink() override {
    if (call_ != nullptr && !call_ended_) call_->OnAbort();
    if (kept_ > 0) writer_.Keep(-static_cast<ptrdiff_t>(kept_));
  }

  void Begin(http::Handler& grpc, const http::Request& request) {
    request_ = std::make_shared<CallRequest>(request, route_);
    call_ = grpc.Start(*request_, *this);
  }

  void OnData(std::string_view data) override {
    if (over_ || has_all()) return;
    if (!writer_.Keep(static_cast<ptrdiff_t>(data.size()))) {
      if (client() != nullptr) client()->CountRefusal();
      return EndWith(admission::OverloadError());
    }
    kept_ += data.size();
    splitter_.Feed(data);
    TakeObjects();
  }

  void OnEnd() override {
    if (over_) return;
    if (!has_all()) {
      if (absl::Status status = splitter_.CheckEnd(); !status.ok()) return EndWith(status);
      // A request without a body is an empty message.
      if (!route_.client_streams) SendToCall("");
    }
    if (!over_ && !call_ended_) call_->OnEnd();
  }

  void OnAbort() override {
    over_ = true;
    if (call_ != nullptr && !std::exchange(call_ended_, true)) call_->OnAbort();
  }

  void OnWritable() override {
    response_.Pump();
    if (!call_ended_) call_->OnWritable();
  }

 private:
  /// Answers with an error of our own, and gives the call up.
  void EndWith(const absl::Status& status) {
    over_ = true;
    response_.Reject(status);
  }
  admission::Client* client() const { return request_->client.get(); }

  /// What follows the one object of a request is not looked at.
  bool has_all() const { return !route_.client_streams && messages_ > 0; }

  void TakeObjects() {
    while (!over_ && !has_all()) {
      absl::StatusOr<std::optional<std::string>> object = splitter_.Next();
      if (!object.ok()) return EndWith(object.status());
      if (!object->has_value()) return;
      absl::StatusOr<std::string> message = JsonToMessage(*route_.request, **object);
      if (!message.ok()) return EndWith(message.status());
      SendToCall(*message);
    }
  }

  void SendToCall(std::string_view message) {
    ++messages_;
    if (call_ended_) return;
    std::string frame;
    grpc::AppendMessage(frame, message);
    if (kept_ > 0) writer_.Keep(-static_cast<ptrdiff_t>(std::exchange(kept_, 0)));
    call_->OnData(frame);
  }

  void EndOfCall(const absl::Status& status) {
    call_ended_ = true;
    if (!std::exchange(over_, true)) response_.End(status);
  }

  // http::ResponseWriter, towards the call.
  http::Loop& loop() override { return writer_.loop(); }
  void SendHead(int, const http::Headers&) override {}
  void SendOnlyHead(int, const http::Headers& headers) override { EndOfCall(grpc::StatusOf(headers)); }
  void Send(Bytes data) override {
    if (!over_) response_.Add(std::move(data));
  }
  void End(const http::Headers& trailers) override { EndOfCall(grpc::StatusOf(trailers)); }
  /// Calls are broken off at their deadline alone.
  void Abort(uint32_t) override { EndOfCall(absl::DeadlineExceededError("context deadline exceeded")); }
  size_t buffered() const override { return writer_.buffered() + response_.waiting_bytes(); }
  size_t Room() override { return over_ || response_.waiting_bytes() > 0 ? 0 : writer_.Room(); }
  void PauseInput() override { writer_.PauseInput(); }
  void ResumeInput() override { writer_.ResumeInput(); }
  bool Keep(ptrdiff_t bytes) override { return writer_.Keep(bytes); }

  const Route& route_;
  http::ResponseWriter& writer_;
  JsonSplitter splitter_;
  JsonResponse response_;
  size_t kept_ = 0;      // accounted for with the connection
  size_t messages_ = 0;  // sent to the call
  bool call_ended_ = false;
  bool over_ = false;
  std::shared_ptr<const CallRequest> request_;
  std::unique_ptr<http::RequestSink> call_;  // last: uses this as its writer
};

class Gateway final : public http::Handler {
 public:
  explicit Gateway(const GatewayOptions& options) : options_(options) {}

  std::vector<std::string> Routes() const override { return RoutePaths(); }

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    const Route* route = FindRoute(request.path);
    if (route == nullptr) return Refuse(writer, absl::NotFoundError("Not Found"));
    if (IsWebSocket(request)) {
      return StartWebSocket(*this, request, writer, options_.max_request_bytes, !route->client_streams);
    }
    if (request.method != "POST") return Refuse(writer, absl::UnimplementedError("Method Not Allowed"));
    if (const std::string_view* timeout = request.Find("grpc-timeout");
        timeout != nullptr && !IsEndless(*timeout) && !grpc::ParseTimeout(*timeout).has_value()) {
      return Refuse(writer, absl::InvalidArgumentError(fmt::format("invalid grpc-timeout: {}", *timeout)));
    }
    if (route->may_take_long) writer.ExpectLongWait();
    // Tells nginx to pass a page's watch on at once.
    if (route->server_streams && request.Find("origin") != nullptr)
      writer.AddHeader("x-accel-buffering", "no");
    auto sink = std::make_unique<CallSink>(*route, options_, writer, request);
    sink->Begin(*options_.grpc, request);
    return sink;
  }

 private:
  std::unique_ptr<http::RequestSink> Refuse(http::ResponseWriter& writer, const absl::Status& status) const {
    ReplyFailure(writer, status, options_.error_fields);
    return http::IgnoreBody();
  }

  const GatewayOptions options_;
};

}  // namespace

std::unique_ptr<http::Handler> NewGateway(const GatewayOptions& options) {
  KVORUM_CHECK(options.grpc != nullptr);
  return std::make_unique<Gateway>(options);
}

}  // namespace kvorum::api_gateway
