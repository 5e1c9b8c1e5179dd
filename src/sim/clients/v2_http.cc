#include "sim/clients/v2_http.h"

#include "absl/time/time.h"
#include "base/check.h"
#include "boost/json/parse.hpp"
#include "fmt/format.h"

namespace kvorum::sim {
namespace {

/// The store's name for the root of the keys.
constexpr std::string_view kKeysRoot = "/1";

std::string TextIn(const boost::json::object& object, const char* name) {
  return object.contains(name) ? std::string(object.at(name).as_string()) : "";
}

uint64_t NumberIn(const boost::json::object& object, const char* name) {
  return object.contains(name) ? static_cast<uint64_t>(object.at(name).as_int64()) : 0;
}

V2Node NodeFrom(const boost::json::object& node) {
  absl::Time end = absl::UnixEpoch();
  if (node.contains("expiration"))
    KVORUM_CHECK(absl::ParseTime(absl::RFC3339_full, TextIn(node, "expiration"), &end, nullptr));
  return {.path = std::string(kKeysRoot) + TextIn(node, "key"),
          .value = TextIn(node, "value"),
          .dir = node.contains("dir"),
          .modified_index = NumberIn(node, "modifiedIndex"),
          .created_index = NumberIn(node, "createdIndex"),
          .expires = absl::ToUnixNanos(end)};
}

void AddChildren(const boost::json::object& directory, std::vector<V2Node>* all) {
  if (!directory.contains("nodes")) return;
  for (const boost::json::value& child : directory.at("nodes").as_array()) {
    all->push_back(NodeFrom(child.as_object()));
    AddChildren(child.as_object(), all);
  }
}

}  // namespace

http::ClientRequest V2RequestOf(const V2Operation& operation) {
  const v2store::Request& request = operation.request;
  std::string query = fmt::format("dir={}&recursive={}&sorted={}&quorum={}", request.dir, request.recursive,
                                  request.sorted, operation.quorum);
  if (!request.value.empty()) query += "&value=" + request.value;
  if (!request.prev_value.empty()) query += "&prevValue=" + request.prev_value;
  if (request.prev_index != 0) query += fmt::format("&prevIndex={}", request.prev_index);
  if (request.prev_exist) query += fmt::format("&prevExist={}", *request.prev_exist);
  return {.method = request.method,
          .below = fmt::format("/v2/keys{}?{}", request.path.substr(kKeysRoot.size()), query)};
}

bool NoteV2Response(const http::ClientResponse& response, V2Operation* operation) {
  constexpr uint64_t kFirstErrorOfApi = 200;
  if (response.status >= 500) return false;
  const boost::json::object body = boost::json::parse(response.body).as_object();
  if (!body.contains("node") &&
      (!body.contains("errorCode") || NumberIn(body, "errorCode") >= kFirstErrorOfApi))
    return false;
  operation->outcome = Operation::Outcome::kAnswered;
  operation->status = response.status;
  operation->error_code = static_cast<int>(NumberIn(body, "errorCode"));
  operation->etcd_index = std::stoull(*response.Find("x-etcd-index"));
  if (operation->error_code != 0) return true;
  const V2Node node = NodeFrom(body.at("node").as_object());
  operation->action = TextIn(body, "action");
  operation->key = node.path;
  operation->value = node.value;
  operation->dir = node.dir;
  operation->expires = node.expires;
  operation->modified_index = node.modified_index;
  operation->created_index = node.created_index;
  operation->has_prev = body.contains("prevNode");
  if (operation->has_prev) operation->prev_value = TextIn(body.at("prevNode").as_object(), "value");
  if (operation->action == "get" && node.dir)
    AddChildren(body.at("node").as_object(), &operation->children.emplace());
  return true;
}

}  // namespace kvorum::sim
