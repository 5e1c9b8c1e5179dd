#include "store/undo/kubernetes_object.h"

#include <algorithm>
#include <utility>

#include "absl/time/time.h"
#include "base/wire.h"
#include "boost/json.hpp"
#include "fmt/format.h"

namespace kvorum::undo {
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
  enum : uint8_t { kType = 1, kApiVersion = 1, kRaw = 2, kMetadata = 1, kSpec = 2 };
  enum : uint8_t { kName = 1, kNamespace = 3, kUid = 5, kDeletionTimestamp = 9, kSeconds = 1 };
  enum : uint8_t { kOwnerReferences = 13, kOwnerKind = 1, kOwnerName = 3, kOwnerUid = 4 };
  enum : uint8_t { kPorts = 1, kNodePort = 5, kClusterIp = 3, kHealthCheckNodePort = 12, kClusterIps = 18 };
  enum : uint8_t { kSelector = 2, kHolderIdentity = 1, kVersions = 7, kVersionName = 1 };
  const auto text = [](std::string_view message, std::initializer_list<uint32_t> path) {
    const std::vector<wire::Field> found = FieldsAt(message, path);
    return std::string(found.empty() ? "" : found.back().bytes);
  };
  KubernetesObject object;
  object.api_version = text(wrapper, {kType, kApiVersion});
  object.name = text(wrapper, {kRaw, kMetadata, kName});
  object.name_of_namespace = text(wrapper, {kRaw, kMetadata, kNamespace});
  object.uid = text(wrapper, {kRaw, kMetadata, kUid});
  for (const wire::Field& owner : FieldsAt(wrapper, {kRaw, kMetadata, kOwnerReferences})) {
    object.owners.push_back({.uid = text(owner.bytes, {kOwnerUid}),
                             .kind = text(owner.bytes, {kOwnerKind}),
                             .name = text(owner.bytes, {kOwnerName})});
  }
  object.has_selector = !FieldsAt(wrapper, {kRaw, kSpec, kSelector}).empty();
  if (object.api_version.starts_with("coordination.k8s.io/"))
    object.holder = text(wrapper, {kRaw, kSpec, kHolderIdentity});
  if (object.api_version.starts_with("apiextensions.k8s.io/")) {
    for (const wire::Field& name : FieldsAt(wrapper, {kRaw, kSpec, kVersions, kVersionName}))
      object.versions.emplace_back(name.bytes);
  }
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
  const auto string_at = [](const boost::json::value& parent, std::initializer_list<std::string_view> path) {
    const std::vector<const boost::json::value*> found = ValuesAt(parent, path);
    return found.empty() ? "" : StringOf(found.back());
  };
  object.api_version = string_at(root, {"apiVersion"});
  object.name = string_at(root, {"metadata", "name"});
  object.name_of_namespace = string_at(root, {"metadata", "namespace"});
  object.uid = string_at(root, {"metadata", "uid"});
  for (const auto* const owner : ValuesAt(root, {"metadata", "ownerReferences"})) {
    object.owners.push_back({.uid = string_at(*owner, {"uid"}),
                             .kind = string_at(*owner, {"kind"}),
                             .name = string_at(*owner, {"name"})});
  }
  object.has_selector = !ValuesAt(root, {"spec", "selector"}).empty();
  object.holder = string_at(root, {"spec", "holderIdentity"});
  for (const auto* const name : ValuesAt(root, {"spec", "versions", "name"}))
    object.versions.push_back(StringOf(name));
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
  if (!value.starts_with(kProtobufMagic) && !(value.starts_with('{') && value.contains("\"uid\"")))
    return std::nullopt;
  KubernetesObject object =
      value.starts_with(kProtobufMagic) ? FromProtobuf(value.substr(kProtobufMagic.size())) : FromJson(value);
  return object.uid.empty() ? std::nullopt : std::optional(std::move(object));
}

bool IsBeingDeleted(std::string_view value) {
  const std::optional<KubernetesObject> object = ParseKubernetesObject(value);
  return object && object->deleted_unix_seconds;
}

std::string_view EncryptionKeyOf(std::string_view value) {
  constexpr int kParts = 5;  // k8s, enc, the provider, its version, and the key's name
  if (!value.starts_with("k8s:enc:")) return {};
  size_t end = 0;
  for (int part = 0; part < kParts; ++part) {
    end = value.find(':', end);
    if (end++ == std::string_view::npos) return {};
  }
  return value.substr(0, end);
}

}  // namespace kvorum::undo
