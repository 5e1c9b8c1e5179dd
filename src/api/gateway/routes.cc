#include "api/gateway/routes.h"

#include <string>

#include "absl/container/flat_hash_map.h"
#include "api/methods/methods.h"
#include "base/check.h"
#include "proto/console.pb.h"
#include "proto/history.pb.h"
#include "proto/rpc.pb.h"
#include "proto/shadow.pb.h"
#include "proto/v3election.pb.h"
#include "proto/v3lock.pb.h"

namespace kvorum::api_gateway {
namespace {

constexpr std::string_view kPrefix = "/v3/";

/// By the path after kPrefix.
using Table = absl::flat_hash_map<std::string_view, Route>;

Table* MakeTable() {
  // Linked in and known to the pool.
  (void)etcdserverpb::RangeRequest::descriptor();
  (void)v3lockpb::LockRequest::descriptor();
  (void)v3electionpb::LeaderRequest::descriptor();
  (void)kvorumpb::AtRequest::descriptor();
  (void)kvorumpb::SessionRequest::descriptor();
  (void)kvorumpb::EvidenceRequest::descriptor();
  auto* table = new Table;
  for (const api_methods::Method& method : api_methods::AllMethods()) {
    for (const std::string_view path : method.routes) {
      if (path.empty()) continue;
      std::string name(method.name.substr(1));
      name[name.find('/')] = '.';
      const auto* declared = google::protobuf::DescriptorPool::generated_pool()->FindMethodByName(name);
      KVORUM_CHECK(declared != nullptr, "{}", name);
      const Route route{.method = method.name,
                        .request = declared->input_type(),
                        .response = declared->output_type(),
                        .client_streams = declared->client_streaming(),
                        .server_streams = declared->server_streaming(),
                        .may_take_long = method.traits.may_take_long};
      const bool is_new = table->emplace(path, route).second;
      KVORUM_CHECK(is_new, "two methods have the path {}", path);
    }
  }
  return table;
}

const Route* FindBelowPrefix(std::string_view rest) {
  static const Table* const table = MakeTable();
  const auto found = table->find(rest);
  return found == table->end() ? nullptr : &found->second;
}

}  // namespace

const Route* FindRoute(std::string_view path) {
  return path.starts_with(kPrefix) ? FindBelowPrefix(path.substr(kPrefix.size())) : nullptr;
}

std::vector<std::string> RoutePaths() {
  std::vector<std::string> paths;
  for (const api_methods::Method& method : api_methods::AllMethods()) {
    for (const std::string_view path : method.routes) {
      if (!path.empty()) paths.push_back(std::string(kPrefix).append(path));
    }
  }
  return paths;
}

bool MayTakeLong(std::string_view path) {
  if (!path.starts_with("/v3")) return false;
  const size_t version_end = path.find('/', 1);
  if (version_end == std::string_view::npos) return false;
  const Route* const route = FindBelowPrefix(path.substr(version_end + 1));
  return route != nullptr && route->may_take_long;
}

}  // namespace kvorum::api_gateway
