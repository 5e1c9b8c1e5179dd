#include "api/admin/handlers.h"

#include "api/admin/access.h"
#include "api/admin/exchange.h"
#include "api/admin/health.h"
#include "api/admin/pages.h"
#include "base/check.h"
#include "base/version.h"
#include "fmt/format.h"
#include "net/http/browser.h"
#include "net/http/path.h"
#include "net/http/redirect.h"
#include "node/member/observation.h"
#include "store/cluster/members_json.h"

namespace kvorum::api_admin {
namespace {

constexpr std::string_view kV2Path = "/v2";
constexpr std::string_view kGatewayPath = "/v3/";
constexpr std::string_view kOldGatewayPath = "/v3beta/";
constexpr std::string_view kConsolePath = "/console";

/// Whether a path is `root` or lies below it.
bool IsBelow(std::string_view path, std::string_view root) {
  return path.starts_with(root) && (path.size() == root.size() || path[root.size()] == '/');
}

/// A request under another path. Keeps the original, whose texts it shares.
struct RewrittenRequest final : http::Request {
  RewrittenRequest(const http::Request& request, std::string new_path)
      : http::Request(request), text(std::move(new_path)), original(request.shared_from_this()) {
    path = text;
  }
  const std::string text;
  const std::shared_ptr<const http::Request> original;
};

/// Keeps a rewritten request as long as its sink.
class RewrittenSink final : public http::RequestSink {
 public:
  RewrittenSink(std::shared_ptr<const http::Request> request, std::unique_ptr<http::RequestSink> inner)
      : request_(std::move(request)), inner_(std::move(inner)) {}
  void OnData(std::string_view data) override { inner_->OnData(data); }
  void OnEnd() override { inner_->OnEnd(); }
  void OnAbort() override { inner_->OnAbort(); }
  void OnWritable() override { inner_->OnWritable(); }
  void OnDrain() override { inner_->OnDrain(); }

 private:
  const std::shared_ptr<const http::Request> request_;
  const std::unique_ptr<http::RequestSink> inner_;
};

/// A page that `serve` answers at once.
template <typename Serve>
Page AtOnce(Serve serve) {
  return [serve](const http::Request& request, http::ResponseWriter& writer) {
    serve(request, writer);
    return std::make_unique<Exchange>();
  };
}

/// Serves a table of pages, and nothing else.
class PagesHandler : public http::Handler {
 public:
  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    if (const Page* page = pages_.Find(request.path)) return (*page)(request, writer);
    if (http::IsCleanPath(request.path)) {
      ReplyNotFound(writer);
    } else {
      http::RedirectTo(307, http::CleanPath(request.path), request, writer);
    }
    return std::make_unique<Exchange>();
  }
  std::vector<std::string> Routes() const override { return pages_.Patterns(); }

 protected:
  Pages pages_;
};

/// What the client listener answers, behind the access rules.
class ClientPages final : public http::Handler {
 public:
  explicit ClientPages(const HandlerOptions& options)
      : options_(options), health_(options), metrics_(options.metrics) {
    if (options_.gateway != nullptr) AddGateway();
    if (options_.console != nullptr) {
      pages_.Add(std::string(kConsolePath), std::bind_front(&http::Handler::Start, options_.console));
      pages_.Add(fmt::format("{}/*", kConsolePath), std::bind_front(&http::Handler::Start, options_.console));
    }
    health_.AddPages(&pages_);
    if (options_.set_log_level)
      pages_.Add("/config/local/log", std::bind_front(&ServeLogLevel, std::cref(options_)));
    pages_.Add("/version",
               AtOnce(std::bind_front(&ServeVersion, std::ref(*options_.member), kApiVersion, "")));
    pages_.Add("/metrics", AtOnce(std::bind_front(&MetricsPage::Serve, &metrics_)));
    pages_.Add("/debug/vars", std::bind_front(&ServeVars, std::cref(options_)));
  }

  std::vector<std::string> Routes() const override {
    std::vector<std::string> routes = pages_.Patterns();
    for (const http::Handler* inner : {options_.gateway, options_.v2}) {
      if (inner != nullptr) http::AppendRoutes(routes, inner->Routes());
    }
    return routes;
  }

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    if (ServesV2() && IsV2(request.path)) return options_.v2->Start(request, writer);
    std::string decoded;
    const std::optional<std::string_view> path = http::DecodePath(request.path, &decoded);
    if (!path || !path->starts_with('/')) {
      writer.ReplyError(400, "400 Bad Request");
      return std::make_unique<Exchange>();
    }
    const bool is_clean = http::IsCleanPath(*path);
    const std::string clean = is_clean ? std::string() : http::CleanPath(*path);
    // The v2 API decodes paths itself, and has redirects of its own.
    if (ServesV2() && IsV2(is_clean ? *path : clean)) return options_.v2->Start(request, writer);
    if (!is_clean) {
      http::RedirectTo(307, clean, request, writer);
      return std::make_unique<Exchange>();
    }
    if (decoded.empty()) return StartPage(request, writer);
    return StartAs(std::move(decoded), request, writer);
  }

 private:
  void AddGateway() {
    pages_.Add(fmt::format("{}*", kGatewayPath), std::bind_front(&http::Handler::Start, options_.gateway));
    pages_.Add(fmt::format("{}*", kOldGatewayPath),
               [this](const http::Request& request, http::ResponseWriter& writer) {
                 return StartAs(std::string(kGatewayPath).append(request.path.substr(kOldGatewayPath.size())),
                                request, writer);
               });
    pages_.Add(std::string(kGatewayPath.substr(0, kGatewayPath.size() - 1)),
               AtOnce([](const http::Request& request, http::ResponseWriter& writer) {
                 http::RedirectTo(307, kGatewayPath, request, writer);
               }));
  }

  /// REQUIRES: the request's path is decoded and clean
  std::unique_ptr<http::RequestSink> StartPage(const http::Request& request, http::ResponseWriter& writer) {
    if (const Page* page = pages_.Find(request.path)) return (*page)(request, writer);
    if (ServesV2()) return options_.v2->Start(request, writer);  // its other paths, and 404
    ReplyNotFound(writer);
    return std::make_unique<Exchange>();
  }

  std::unique_ptr<http::RequestSink> StartAs(std::string path, const http::Request& request,
                                             http::ResponseWriter& writer) {
    auto rewritten = std::make_shared<RewrittenRequest>(request, std::move(path));
    auto inner = StartPage(*rewritten, writer);
    return std::make_unique<RewrittenSink>(std::move(rewritten), std::move(inner));
  }

  bool ServesV2() const {
    return options_.v2 != nullptr && (options_.serves_v2 == nullptr || options_.serves_v2->load());
  }
  static bool IsV2(std::string_view path) { return IsBelow(path, kV2Path); }

  const HandlerOptions options_;
  Health health_;
  MetricsPage metrics_;
  Pages pages_;
};

class ClientHandler final : public http::Handler {
 public:
  explicit ClientHandler(const HandlerOptions& options)
      : rules_(options.access, options.logger), pages_(options) {}

  std::vector<std::string> Routes() const override { return pages_.Routes(); }

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    if (!rules_.Admit(request, writer)) return std::make_unique<Exchange>();
    // No other site's scripts have anything to do with the console's page.
    if (!IsBelow(request.path, kConsolePath)) rules_.AddCorsHeaders(request, writer);
    http::Handler& pages = request.method == "OPTIONS" ? static_cast<http::Handler&>(preflight_) : pages_;
    return pages.Start(request, writer);
  }

 private:
  /// OPTIONS, of any path.
  class Preflight final : public http::Handler {
   public:
    std::unique_ptr<http::RequestSink> Start(const http::Request&, http::ResponseWriter& writer) override {
      writer.SendOnlyHead(200, {});
      return std::make_unique<Exchange>();
    }
  };

  const AccessRules rules_;
  ClientPages pages_;
  Preflight preflight_;
};

class MetricsHandler final : public PagesHandler {
 public:
  explicit MetricsHandler(const HandlerOptions& options)
      : rules_(options.access, options.logger), health_(options), metrics_(options.metrics) {
    health_.AddPages(&pages_);
    pages_.Add("/metrics", AtOnce(std::bind_front(&MetricsPage::Serve, &metrics_)));
  }

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    // As in etcd, --host-whitelist does not restrict the scrapers of this port.
    if (http::IsCrossOrigin(request) && !rules_.Admit(request, writer)) return std::make_unique<Exchange>();
    return PagesHandler::Start(request, writer);
  }

 private:
  const AccessRules rules_;
  Health health_;
  MetricsPage metrics_;
};

class PeerHandler final : public PagesHandler {
 public:
  explicit PeerHandler(const HandlerOptions& options) {
    member::Member& member = *options.member;
    // Other members learn here that this one is none of etcd, which passes over it.
    const std::string kind = fmt::format(R"(,"kvorum":"{}","member":{},"abilities":{})", kKvorumVersion,
                                         member.id().value(), cluster::ToJson(member.options().abilities));
    pages_.Add("/version",
               AtOnce([&member, kind](const http::Request& request, http::ResponseWriter& writer) {
                 ServeVersion(member, member::VersionsOf(member).server, kind, request, writer);
               }));
  }
};

}  // namespace

std::unique_ptr<http::Handler> NewClientHandler(const HandlerOptions& options) {
  KVORUM_CHECK(options.member != nullptr && options.metrics != nullptr);
  return std::make_unique<ClientHandler>(options);
}

std::unique_ptr<http::Handler> NewMetricsHandler(const HandlerOptions& options) {
  KVORUM_CHECK(options.member != nullptr && options.metrics != nullptr);
  return std::make_unique<MetricsHandler>(options);
}

std::unique_ptr<http::Handler> NewPeerHandler(const HandlerOptions& options) {
  KVORUM_CHECK(options.member != nullptr);
  return std::make_unique<PeerHandler>(options);
}

}  // namespace kvorum::api_admin
