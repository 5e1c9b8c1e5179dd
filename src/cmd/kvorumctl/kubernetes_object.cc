#include "cmd/kvorumctl/kubernetes_object.h"

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "base/wire.h"
#include "boost/json.hpp"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

void AddClaim(KubernetesObject& object, std::string claim) {
  if (!std::ranges::contains(object.claims, claim)) object.claims.push_back(std::move(claim));
}

void ClaimAddress(KubernetesObject& object, std::string_view address) {
  if (!address.empty() && address != "None") AddClaim(object, fmt::format("address {}", address));
}

void ClaimNodePort(KubernetesObject& object, uint64_t port) {
  if (port != 0) AddClaim(object, fmt::format("node port {}", port));
}

/// The fields at a path of field numbers.
std::vector<wire::Field> FieldsAt(std::string_view message, std::initializer_list<uint32_t> path) {
  std::vector<wire::Field> found = {{.bytes = message}};
  for (const uint32_t number : path) {
    for (const wire::Field& parent : std::exchange(found, {})) {
      wire::Reader reader(parent.bytes);
      for (wire::Field field; reader.Next(&field); field = {}) {
        if (field.number == number) found.push_back(field);
      }
    }
  }
  return found;
}

/// `wrapper` is a runtime.Unknown. The numbers are those of k8s.io/apimachinery and k8s.io/api.
KubernetesObject FromProtobuf(std::string_view wrapper) {
  enum : uint8_t { kRaw = 2, kMetadata = 1, kSpec = 2 };
  enum : uint8_t { kUid = 5, kDeletionTimestamp = 9, kSeconds = 1, kOwnerReferences = 13, kOwnerUid = 4 };
  enum : uint8_t { kPorts = 1, kNodePort = 5, kClusterIp = 3, kHealthCheckNodePort = 12, kClusterIps = 18 };
  KubernetesObject object;
  for (const wire::Field& uid : FieldsAt(wrapper, {kRaw, kMetadata, kUid})) object.uid = uid.bytes;
  for (const wire::Field& uid : FieldsAt(wrapper, {kRaw, kMetadata, kOwnerReferences, kOwnerUid}))
    object.owner_uids.emplace_back(uid.bytes);
  for (const wire::Field& seconds : FieldsAt(wrapper, {kRaw, kMetadata, kDeletionTimestamp, kSeconds}))
    object.deleted_unix_seconds = static_cast<int64_t>(seconds.varint);
  for (const uint32_t number : {kClusterIp, kClusterIps}) {
    for (const wire::Field& address : FieldsAt(wrapper, {kRaw, kSpec, number}))
      ClaimAddress(object, address.bytes);
  }
  for (const wire::Field& port : FieldsAt(wrapper, {kRaw, kSpec, kPorts, kNodePort}))
    ClaimNodePort(object, port.varint);
  for (const wire::Field& port : FieldsAt(wrapper, {kRaw, kSpec, kHealthCheckNodePort}))
    ClaimNodePort(object, port.varint);
  return object;
}

/// The values at a path of names. An array stands for its elements.
std::vector<const boost::json::value*> ValuesAt(const boost::json::value& root,
                                                std::initializer_list<std::string_view> path) {
  std::vector<const boost::json::value*> found = {&root};
  for (const std::string_view name : path) {
    for (const boost::json::value* const parent : std::exchange(found, {})) {
      const boost::json::value* const child =
          parent->is_object() ? parent->get_object().if_contains(name) : nullptr;
      if (child == nullptr) continue;
      if (!child->is_array()) {
        found.push_back(child);
        continue;
      }
      for (const boost::json::value& element : child->get_array()) found.push_back(&element);
    }
  }
  return found;
}

std::string StringOf(const boost::json::value* value) {
  return value->is_string() ? std::string(value->get_string()) : "";
}

KubernetesObject FromJson(std::string_view text) {
  constexpr size_t kMaxJsonDepth = 500;
  boost::json::parse_options options;
  options.max_depth = kMaxJsonDepth;
  boost::system::error_code error;
  const boost::json::value root = boost::json::parse(text, error, {}, options);
  KubernetesObject object;
  for (const auto* const uid : ValuesAt(root, {"metadata", "uid"})) object.uid = StringOf(uid);
  for (const auto* const uid : ValuesAt(root, {"metadata", "ownerReferences", "uid"}))
    object.owner_uids.push_back(StringOf(uid));
  for (const auto* const stamp : ValuesAt(root, {"metadata", "deletionTimestamp"})) {
    if (absl::Time time; absl::ParseTime(absl::RFC3339_full, StringOf(stamp), &time, nullptr))
      object.deleted_unix_seconds = absl::ToUnixSeconds(time);
  }
  for (const std::string_view name : {"clusterIP", "clusterIPs"}) {
    for (const auto* const address : ValuesAt(root, {"spec", name})) ClaimAddress(object, StringOf(address));
  }
  for (const auto& ports :
       {ValuesAt(root, {"spec", "ports", "nodePort"}), ValuesAt(root, {"spec", "healthCheckNodePort"})}) {
    for (const auto* const port : ports) ClaimNodePort(object, port->to_number<uint64_t>(error));
  }
  return object;
}

}  // namespace

std::optional<KubernetesObject> ParseKubernetesObject(std::string_view value) {
  static constexpr std::string_view kProtobufMagic("k8s\0", 4);
  KubernetesObject object =
      value.starts_with(kProtobufMagic) ? FromProtobuf(value.substr(kProtobufMagic.size())) : FromJson(value);
  return object.uid.empty() ? std::nullopt : std::optional(std::move(object));
}

}  // namespace kvorum::ctl
