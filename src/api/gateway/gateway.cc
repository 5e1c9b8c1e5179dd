#include "api/gateway/gateway.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "admission/client.h"
#include "api/gateway/routes.h"
#include "api/gateway/transcoder.h"
#include "api/gateway/websocket.h"
#include "base/check.h"
#include "base/thread_executor.h"
#include "fmt/format.h"
#include "grpc/framing.h"
#include "grpc/metadata.h"

namespace kvorum::api_gateway {
namespace {

constexpr std::string_view kMetadataPrefix = "grpc-metadata-";
/// Responses over this size become JSON on a thread of their own.
constexpr size_t kInlineJsonBytes = 64 << 10;
/// A message and its JSON take about so many times the message's size.
constexpr size_t kCopiesOfMessage = 3;
/// Ranges over this size become JSON piece by piece, while they are sent. While memory is tight, so do all
/// that come in pieces.
constexpr size_t kWholeRangeBytes = 1 << 20;

/// Headers of HTTP's own that a call sees with the prefix "grpcgateway-" (docs/reference/v3-api.md, "Headers
/// through the gateway").
/// All but "accept", by which a server knows calls of a gateway elsewhere: its certificate is not the
/// caller's.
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

/// Whether a browser sends it for a page of another server. It shows its user's certificate there, too.
bool IsForAnotherSite(const http::Request& request) {
  const std::string_view* origin = request.Find("origin");
  if (origin == nullptr) return false;
  const size_t host = origin->find("://");
  return host == std::string_view::npos || origin->substr(host + 3) != request.authority;
}

/// The call's request as the gRPC server sees it.
struct CallRequest final : http::Request {
  CallRequest(const http::Request& outer, const Route& route) : outer(outer.shared_from_this()) {
    protocol = http::Protocol::kHttp2;
    method = "POST";
    path = route.method;
    authority = outer.authority;
    remote = outer.remote;
    secure = outer.secure;
    client = outer.client;
    if (!IsForAnotherSite(outer)) common_name = outer.common_name;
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

http::Headers JsonHead() {
  return {{"content-type", "application/json"}, {"grpc-metadata-content-type", "application/grpc"}};
}

void ReplyFailure(http::ResponseWriter& writer, const absl::Status& status) {
  http::Headers head = {{"content-type", "application/json"}};
  if (status.code() == absl::StatusCode::kUnauthenticated) {
    head.emplace_back("www-authenticate", std::string(status.message()));
  }
  writer.Reply(HttpStatusOf(status.code()), std::move(head), ErrorJson(status));
}

class NullSink final : public http::RequestSink {
 public:
  void OnData(std::string_view) override {}
  void OnEnd() override {}
  void OnAbort() override {}
};

/// One call: takes JSON from the HTTP request, hands messages to the gRPC server, and gets its response, for
/// which it is the writer.
class CallSink : public http::RequestSink, private http::ResponseWriter {
 public:
  CallSink(const Route& route, size_t max_request_bytes, http::ResponseWriter& writer)
      : route_(route), writer_(writer), splitter_(max_request_bytes), reader_(SIZE_MAX, "") {}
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
    if (!call_ended_) call_->OnWritable();
  }

 protected:
  /// A message of the response, and how the call ended.
  virtual void OnMessage(std::string_view message) = 0;
  virtual void OnStatus(const absl::Status& status) = 0;
  /// Whether it takes these bytes of the response as they come, instead of OnMessage.
  virtual bool TakePiece(std::string_view /*data*/) { return false; }
  /// Of messages that it has got and not yet written.
  virtual size_t held_bytes() const { return 0; }

  /// Answers with an error of our own, and gives the call up.
  void EndWith(const absl::Status& status) {
    OnStatus(status);
    over_ = true;
  }
  http::ResponseWriter& writer() { return writer_; }
  const Route& route() const { return route_; }
  bool over() const { return over_; }
  admission::Client* client() const { return request_->client.get(); }

 private:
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
    std::string frame(grpc::kPrefixBytes, '\0');
    grpc::WritePrefix(frame.data(), message.size());
    frame += message;
    if (kept_ > 0) writer_.Keep(-static_cast<ptrdiff_t>(std::exchange(kept_, 0)));
    call_->OnData(frame);
  }

  void EndOfCall(const absl::Status& status) {
    call_ended_ = true;
    if (!over_) OnStatus(status);
    over_ = true;
  }

  // http::ResponseWriter, towards the call.
  http::Loop& loop() override { return writer_.loop(); }
  void SendHead(int, const http::Headers&) override {}
  void SendOnlyHead(int, const http::Headers& headers) override { EndOfCall(grpc::StatusOf(headers)); }
  void Send(Bytes data) override {
    if (over_ || TakePiece(data.view())) return;
    const absl::Status status = reader_.Feed(data.view(), [this](std::string_view message) {
      OnMessage(message);
      return true;
    });
    KVORUM_CHECK(status.ok(), "a response of our own: {}", status.ToString());
  }
  void End(const http::Headers& trailers) override { EndOfCall(grpc::StatusOf(trailers)); }
  /// Calls are broken off at their deadline alone.
  void Abort(uint32_t) override { EndOfCall(absl::DeadlineExceededError("context deadline exceeded")); }
  size_t buffered() const override { return writer_.buffered() + held_bytes(); }
  size_t Room() override {
    const size_t room = writer_.Room();
    return room - std::min(room, held_bytes());
  }
  void PauseInput() override { writer_.PauseInput(); }
  void ResumeInput() override { writer_.ResumeInput(); }
  bool Keep(ptrdiff_t bytes) override { return writer_.Keep(bytes); }

  const Route& route_;
  http::ResponseWriter& writer_;
  JsonSplitter splitter_;
  grpc::MessageReader reader_;
  size_t kept_ = 0;      // accounted for with the connection
  size_t messages_ = 0;  // sent to the call
  bool call_ended_ = false;
  bool over_ = false;
  std::shared_ptr<const CallRequest> request_;
  std::unique_ptr<http::RequestSink> call_;  // last: uses this as its writer
};

/// A response as JSON; of a stream, as a line `{"result":…}`.
absl::StatusOr<Bytes> BodyOf(const Route& route, std::string_view message) {
  const absl::StatusOr<std::string> json = MessageToJson(*route.response, message);
  if (!json.ok()) return json.status();
  return route.server_streams ? Bytes::Copy(fmt::format("{{\"result\":{}}}\n", *json)) : Bytes::Copy(*json);
}

/// Makes JSON of a response on the loop if it is small, else on another thread. Destroyed, it tells nobody.
class Converter {
 public:
  using Done = absl::AnyInvocable<void(const absl::StatusOr<Bytes>& json)>;

  Converter(const Route& route, http::Loop& loop, Executor* executor)
      : route_(route), loop_(loop), executor_(*executor) {}
  ~Converter() { wanted_->store(false); }

  static bool IsSmall(std::string_view message) { return message.size() <= kInlineJsonBytes; }
  absl::StatusOr<Bytes> Now(std::string_view message) const { return BodyOf(route_, message); }
  void Later(std::string message, Done done) {
    executor_.Post([&loop = loop_, &route = route_, message = std::move(message), wanted = wanted_,
                    done = std::move(done)]() mutable {
      if (!wanted->load()) return;
      loop.Post([wanted, json = BodyOf(route, message), done = std::move(done)]() mutable {
        if (wanted->load()) done(json);
      });
    });
  }

 private:
  const Route& route_;
  http::Loop& loop_;
  Executor& executor_;
  const std::shared_ptr<std::atomic<bool>> wanted_ =
      std::make_shared<std::atomic<bool>>(true);  // with the tasks
};

/// One message back: its JSON is the body.
class UnarySink final : public CallSink {
 public:
  UnarySink(const Route& route, size_t max_request_bytes, http::ResponseWriter& writer,
            Executor* json_executor)
      : CallSink(route, max_request_bytes, writer), converter_(route, writer.loop(), json_executor) {}

 private:
  void OnMessage(std::string_view message) override { response_ = message; }

  bool IsLongRange(std::string_view first) const {
    if (first.size() < grpc::kPrefixBytes || route().response->name() != "RangeResponse") return false;
    size_t size = 0;
    for (const char byte : first.substr(1, grpc::kPrefixBytes - 1))
      size = size << 8 | static_cast<uint8_t>(byte);
    const bool tight = client() != nullptr && client()->admission().tight();
    // One that is whole already would keep the loop for long.
    return (size > kWholeRangeBytes || tight) && first.size() < size && first[0] == '\0';
  }

  bool TakePiece(std::string_view data) override {
    if (std::exchange(is_first_piece_, false) && IsLongRange(data)) {
      long_range_.emplace();
      data.remove_prefix(grpc::kPrefixBytes);
      writer().SendHead(200, JsonHead());
    }
    if (!long_range_) return false;
    const absl::StatusOr<std::string> json = long_range_->Feed(data);
    if (!json.ok()) EndWith(json.status());
    if (json.ok() && !json->empty()) writer().Send(std::string_view(*json));
    return true;
  }

  void OnStatus(const absl::Status& status) override {
    if (long_range_) {
      if (!status.ok()) return writer().Abort(http::kHttp2Cancel);
      writer().Send(long_range_->End());
      return writer().End();
    }
    if (!status.ok()) return ReplyFailure(writer(), status);
    if (Converter::IsSmall(response_)) return Answer(converter_.Now(response_));
    // The response exists already, so this only tells the admission, if it has room, to refuse others sooner.
    const auto bytes = static_cast<ptrdiff_t>(2 * response_.size());
    const ptrdiff_t kept = writer().Keep(bytes) ? bytes : 0;
    converter_.Later(std::move(response_), [this, kept](const absl::StatusOr<Bytes>& json) {
      writer().Keep(-kept);
      Answer(json);
    });
  }

  void Answer(const absl::StatusOr<Bytes>& json) {
    if (!json.ok()) return ReplyFailure(writer(), json.status());
    http::Headers head = JsonHead();
    head.emplace_back("content-length", fmt::format_int(json->size()).str());
    writer().SendHead(200, head);
    writer().Send(*json);
    writer().End();
  }

  Converter converter_;
  std::string response_;
  bool is_first_piece_ = true;
  std::optional<RangeJson> long_range_;
};

/// Many messages back, a line each.
class StreamSink final : public CallSink {
 public:
  StreamSink(const Route& route, size_t max_request_bytes, http::ResponseWriter& writer,
             Executor* json_executor)
      : CallSink(route, max_request_bytes, writer), converter_(route, writer.loop(), json_executor) {}

 private:
  void OnMessage(std::string_view message) override {
    if (converting_bytes_ == 0 && Converter::IsSmall(message)) return SendLine(converter_.Now(message));
    if (over()) return;
    // Watchers share the bytes of an event, but each has its own copy of the message and of the JSON.
    const size_t bytes = kCopiesOfMessage * message.size() + 1;
    if (!writer().Keep(static_cast<ptrdiff_t>(bytes))) {
      if (client() != nullptr) client()->CountRefusal();
      return EndWith(absl::UnavailableError(admission::OverloadError().message()));
    }
    converting_bytes_ += bytes;
    // The one thread keeps them in order.
    converter_.Later(std::string(message), [this, bytes](const absl::StatusOr<Bytes>& json) {
      converting_bytes_ -= bytes;
      writer().Keep(-static_cast<ptrdiff_t>(bytes));
      if (finished_) return;
      SendLine(json);
      if (finished_ || converting_bytes_ > 0) return;
      status_ ? Finish(*status_) : OnWritable();
    });
  }

  void SendLine(const absl::StatusOr<Bytes>& json) {
    if (!json.ok()) {
      Finish(json.status());
      return EndWith(json.status());
    }
    if (!std::exchange(begun_, true)) writer().SendHead(200, JsonHead());
    writer().Send(*json);
  }

  void OnStatus(const absl::Status& status) override {
    status_ = status;
    if (converting_bytes_ == 0) Finish(status);
  }

  void Finish(const absl::Status& status) {
    if (std::exchange(finished_, true)) return;
    if (!begun_) {
      if (!status.ok()) return ReplyFailure(writer(), status);
      writer().SendHead(200, JsonHead());
    } else if (!status.ok()) {
      writer().Send(std::string_view(fmt::format("{{\"error\":{}}}\n", ErrorJson(status))));
    }
    writer().End();
  }

  size_t held_bytes() const override { return converting_bytes_; }

  Converter converter_;
  size_t converting_bytes_ = 0;
  std::optional<absl::Status> status_;  // of the call, once it has ended
  bool begun_ = false;
  bool finished_ = false;
};

class Gateway final : public http::Handler {
 public:
  explicit Gateway(const GatewayOptions& options) : options_(options) {}

  std::vector<std::string> Routes() const override { return RoutePaths(); }

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    const Route* route = FindRoute(request.path);
    if (route == nullptr) {
      ReplyFailure(writer, absl::NotFoundError("Not Found"));
      return std::make_unique<NullSink>();
    }
    if (IsWebSocket(request)) {
      return StartWebSocket(*this, request, writer, options_.max_request_bytes, !route->client_streams);
    }
    if (request.method != "POST") {
      ReplyFailure(writer, absl::UnimplementedError("Method Not Allowed"));
      return std::make_unique<NullSink>();
    }
    if (const std::string_view* timeout = request.Find("grpc-timeout");
        timeout != nullptr && !IsEndless(*timeout) && !grpc::ParseTimeout(*timeout).has_value()) {
      ReplyFailure(writer, absl::InvalidArgumentError(fmt::format("invalid grpc-timeout: {}", *timeout)));
      return std::make_unique<NullSink>();
    }
    if (MayTakeLong(request.path)) writer.ExpectLongWait();
    std::unique_ptr<CallSink> sink;
    if (route->server_streams) {
      sink = std::make_unique<StreamSink>(*route, options_.max_request_bytes, writer, &json_executor_);
    } else {
      sink = std::make_unique<UnarySink>(*route, options_.max_request_bytes, writer, &json_executor_);
    }
    sink->Begin(*options_.grpc, request);
    return sink;
  }

 private:
  const GatewayOptions options_;
  ThreadExecutor json_executor_{"gateway-json"};
};

}  // namespace

std::unique_ptr<http::Handler> NewGateway(const GatewayOptions& options) {
  KVORUM_CHECK(options.grpc != nullptr);
  return std::make_unique<Gateway>(options);
}

}  // namespace kvorum::api_gateway
