#include "net/grpc/server.h"

#include <set>
#include <unordered_map>

#include "absl/hash/hash.h"
#include "base/check.h"
#include "fmt/format.h"
#include "net/grpc/metadata.h"
#include "net/grpc/server_call.h"

namespace kvorum::grpc {

const std::string_view* CallInfo::Find(std::string_view name) const {
  for (const auto& [key, value] : metadata) {
    if (key == name) return &value;
  }
  return nullptr;
}

namespace {

/// Of the names of metadata whose values are bytes, in base64.
constexpr std::string_view kBinarySuffix = "-bin";

struct TextHash {
  using is_transparent = void;
  size_t operator()(std::string_view text) const {
    return absl::HashOf(absl::string_view(text.data(), text.size()));
  }
};

bool IsGrpcType(std::string_view type) {
  constexpr std::string_view kType = "application/grpc";
  if (!type.starts_with(kType)) return false;
  type.remove_prefix(kType.size());
  return type.empty() || type[0] == '+' || type[0] == ';';
}

}  // namespace

class Server::Impl {
 public:
  explicit Impl(ServerOptions options) : options_(std::move(options)) {}

  struct Method {
    MethodKind kind;
    UnaryMethod unary;
    StreamMethod stream;
  };

  void Add(std::string path, Method method) {
    const size_t slash = path.rfind('/');
    KVORUM_CHECK(path.starts_with('/') && slash > 0, "a method called {}", path);
    services_.insert(path.substr(1, slash - 1));
    const bool added = methods_.emplace(std::move(path), std::move(method)).second;
    KVORUM_CHECK(added, "a method was added twice");
  }

  bool Has(std::string_view path) const { return methods_.find(path) != methods_.end(); }
  std::vector<std::string> services() const { return {services_.begin(), services_.end()}; }
  std::vector<std::string> methods() const {
    std::vector<std::string> paths;
    for (const auto& [path, method] : methods_) paths.emplace_back(path);
    return paths;
  }

  std::unique_ptr<http::RequestSink> Start(const http::Request& request, http::ResponseWriter& writer) {
    const MonotonicTime began = writer.loop().clock().Now();
    CallInfo info;
    info.method = request.path;
    info.remote = request.remote;
    info.request = request.shared_from_this();
    std::string_view encoding;
    if (const Refusal refusal = ReadHeaders(request, began, &info, &encoding); !refusal.status.ok()) {
      return Refuse(writer, refusal.status, refusal.http_status);
    }
    const auto found = methods_.find(request.path);
    if (found == methods_.end()) return Refuse(writer, UnknownMethod(request.path));
    const Method& method = found->second;
    if (options_.admit) {
      if (absl::Status status = options_.admit(info, method.kind); !status.ok()) {
        auto sink = Refuse(writer, status);
        if (options_.finished) {
          options_.finished({.info = info,
                             .kind = method.kind,
                             .code = status.code(),
                             .duration = writer.loop().clock().Now() - began,
                             .messages_received = 0,
                             .messages_sent = 0,
                             .bytes_received = 0,
                             .bytes_sent = 0});
        }
        return sink;
      }
    }
    if (method.kind == MethodKind::kUnary) {
      return StartUnaryCall(options_, method.unary, std::move(info), encoding, writer, began);
    }
    return StartStreamCall(options_, method.kind, method.stream, std::move(info), encoding, writer, began);
  }

 private:
  /// Why a request's head is refused, with the status that those see who know HTTP alone.
  struct Refusal {
    absl::Status status;
    int http_status = 200;
  };

  static std::unique_ptr<http::RequestSink> Refuse(http::ResponseWriter& writer, const absl::Status& status,
                                                   int http_status = 200) {
    http::Headers head{{"content-type", "application/grpc"}};
    for (auto& trailer : StatusTrailers(status)) head.push_back(std::move(trailer));
    writer.SendOnlyHead(http_status, head);
    return http::IgnoreBody();
  }

  static Refusal ReadHeaders(const http::Request& request, MonotonicTime now, CallInfo* info,
                             std::string_view* encoding) {
    const std::string_view* timeout = nullptr;
    info->metadata.reserve(request.headers.size());
    for (const auto& header : request.headers) {
      const auto& [name, value] = header;
      if (name.ends_with(kBinarySuffix) && !DecodeBase64(value)) {
        return {absl::InternalError(fmt::format(
                    "malformed binary metadata \"{}\" in header \"{}\": illegal base64 data", value, name)),
                400};
      }
      if (!IsReserved(name)) {
        info->metadata.push_back(header);
      } else if (name == "grpc-timeout") {
        timeout = &value;
      } else if (name == "grpc-encoding") {
        *encoding = value;
      } else if (name == "content-type" && !IsGrpcType(value)) {
        return {absl::InvalidArgumentError(fmt::format("invalid gRPC request content-type \"{}\"", value)),
                415};
      }
    }
    if (request.method != "POST") {
      return {absl::InternalError(fmt::format(
                  "Received a HEADERS frame with :method \"{}\" which should be POST", request.method)),
              405};
    }
    return timeout != nullptr ? ReadTimeout(*timeout, now, info) : Refusal{};
  }

  static Refusal ReadTimeout(std::string_view text, MonotonicTime now, CallInfo* info) {
    const auto timeout = ParseTimeout(text);
    if (!timeout) return {TimeoutError(text), 400};
    // Nothing is begun for who does not wait.
    if (timeout->count() == 0) return {absl::DeadlineExceededError("context deadline exceeded")};
    // Beyond any clock's range is no deadline.
    if (*timeout < MonotonicTime::max() - now) info->deadline = now + *timeout;
    return {};
  }

  absl::Status UnknownMethod(std::string_view path) const {
    const size_t slash = path.rfind('/');
    if (!path.starts_with('/') || slash == 0) {
      return absl::UnimplementedError(fmt::format("malformed method name: \"{}\"", path));
    }
    const std::string service(path.substr(1, slash - 1));
    if (services_.contains(service)) {
      return absl::UnimplementedError(
          fmt::format("unknown method {} for service {}", path.substr(slash + 1), service));
    }
    return absl::UnimplementedError(fmt::format("unknown service {}", service));
  }

  const ServerOptions options_;
  std::unordered_map<std::string, Method, TextHash, std::equal_to<>> methods_;
  std::set<std::string> services_;
};

Server::Server(ServerOptions options) : impl_(std::make_unique<Impl>(std::move(options))) {}

Server::~Server() = default;

void Server::AddUnary(std::string method, UnaryMethod implementation) {
  impl_->Add(std::move(method), {MethodKind::kUnary, std::move(implementation), nullptr});
}

void Server::AddStream(std::string method, MethodKind kind, StreamMethod implementation) {
  KVORUM_CHECK(kind != MethodKind::kUnary, "{} is unary", method);
  impl_->Add(std::move(method), {kind, nullptr, std::move(implementation)});
}

bool Server::Has(std::string_view path) const { return impl_->Has(path); }

std::vector<std::string> Server::services() const { return impl_->services(); }
std::vector<std::string> Server::Routes() const { return impl_->methods(); }

std::unique_ptr<http::RequestSink> Server::Start(const http::Request& request, http::ResponseWriter& writer) {
  return impl_->Start(request, writer);
}

}  // namespace kvorum::grpc
