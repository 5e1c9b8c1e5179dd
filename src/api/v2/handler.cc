#include "api/v2/handler.h"

#include <string>
#include <utility>
#include <vector>

#include "api/v2/access.h"
#include "api/v2/endpoint.h"
#include "api/v2/keys.h"
#include "api/v2/token_endpoint.h"
#include "base/check.h"
#include "net/http/path.h"
#include "net/http/redirect.h"
#include "net/http/route_table.h"
#include "store/apply/v2_tree.h"

namespace kvorum::api_v2 {
namespace {

bool IsUnderV2(std::string_view path) { return path == "/v2" || path.starts_with("/v2/"); }

/// The name of a discovery token is a credential.
std::string_view WithoutToken(std::string_view path) {
  const size_t registry = path.find(kRegistryKey);
  return registry == std::string_view::npos ? path : path.substr(0, registry + kRegistryKey.size());
}

class V2Handler final : public http::Handler {
 public:
  explicit V2Handler(const HandlerOptions& options)
      : cluster_(options.member->cluster()),
        open_passage_(options.open_passage),
        access_(NewAccessControl(options)),
        keys_(NewKeysEndpoint(options, access_.get())),
        members_(NewMembersEndpoint(options, access_.get())),
        machines_(NewMachinesEndpoint(options)),
        stats_(NewStatsEndpoint(options)),
        auth_(NewAuthEndpoint(options, access_.get())) {
    AddTree("/v2/keys", keys_.get());
    AddTree("/v2/members", members_.get());
    routes_.Add("/v2/machines", machines_.get());
    AddTree("/v2/stats", stats_.get());
    AddTree("/v2/auth", auth_.get());
    if (options.discovery_scheme.empty()) return;
    token_ = NewTokenEndpoint(options, access_.get());
    routes_.Add("/new", token_.get());
  }

  std::vector<std::string> Routes() const override { return routes_.Patterns(); }

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    std::string buffer;
    const std::optional<std::string_view> path = http::DecodePath(request.path, &buffer);
    if (!path) {
      writer.Reply(400, {{"content-type", "text/plain; charset=utf-8"}, {"connection", "close"}},
                   "400 Bad Request");
      return IgnoreBody();
    }
    if (!http::IsCleanPath(*path)) {
      const std::string clean = http::CleanPath(*path);
      if (IsUnderV2(*path) || IsUnderV2(clean)) {
        http::RedirectTo(301, clean, request, writer);
        return IgnoreBody();
      }
    }
    Endpoint* const* const endpoint = routes_.Find(*path);
    if (endpoint == nullptr) {
      writer.ReplyError(404, "404 page not found");
    } else if (cluster_.lacks_v2_keys()) {
      // The users of the v2 API are missing too, so no path is safe. Clients go on to another member.
      ReplyMessage(writer, 503, apply::kLacksV2Keys);
    } else {
      if (open_passage_) open_passage_(request, WithoutToken(*path), writer);
      return (*endpoint)->Start({request, *path, writer});
    }
    return IgnoreBody();
  }

 private:
  void AddTree(const std::string& path, Endpoint* endpoint) {
    routes_.Add(path + "/*", endpoint);
    routes_.Add(path, endpoint);
  }

  const cluster::Cluster& cluster_;
  const http::OpenPassage open_passage_;
  const std::unique_ptr<AccessControl> access_;
  const std::unique_ptr<Endpoint> keys_;
  const std::unique_ptr<Endpoint> members_;
  const std::unique_ptr<Endpoint> machines_;
  const std::unique_ptr<Endpoint> stats_;
  const std::unique_ptr<Endpoint> auth_;
  std::unique_ptr<Endpoint> token_;
  http::RouteTable<Endpoint*> routes_;
};

}  // namespace

std::unique_ptr<http::Handler> NewHandler(const HandlerOptions& options) {
  KVORUM_CHECK(options.member != nullptr && options.metrics != nullptr);
  return std::make_unique<V2Handler>(options);
}

}  // namespace kvorum::api_v2
