#include "store/undo/kubernetes_keys.h"

#include <algorithm>
#include <array>

#include "base/prefix.h"
#include "store/undo/kubernetes_object.h"

namespace kvorum::undo {
namespace {

/// Removes the last segment of `path`, with the slash before that segment, and returns the segment.
std::string_view TakeSegment(std::string_view& path) {
  const size_t slash = path.rfind('/');
  const std::string_view segment = path.substr(slash + 1);
  path = path.substr(0, slash == std::string_view::npos ? 0 : slash);
  return segment;
}

}  // namespace

std::optional<KubernetesKeys> KubernetesKeys::Of(std::string_view key, std::string_view value) {
  const std::optional<KubernetesObject> object = ParseKubernetesObject(value);
  if (!object && EncryptionKeyOf(value).empty()) return std::nullopt;
  if (!object && key.starts_with(kDefaultRoot)) return KubernetesKeys();
  const std::string_view name = TakeSegment(key);
  if (object && (object->name != name || object->api_version.empty())) return std::nullopt;
  if (!object || !object->name_of_namespace.empty()) TakeSegment(key);
  const std::string_view resource = TakeSegment(key);
  std::string_view parent = key;
  const std::string_view group = TakeSegment(parent);
  const bool has_group =
      object ? object->api_version.starts_with(std::string(group) + '/') : group.contains('.');
  if (has_group || (group == "services" && (resource == "specs" || resource == "endpoints"))) key = parent;
  return KubernetesKeys(std::string(key) + '/');
}

std::string_view KubernetesKeys::ResourceOf(std::string_view key) const {
  if (!key.starts_with(root_)) return {};
  key.remove_prefix(root_.size());
  size_t end = key.find('/');
  const std::string_view first = key.substr(0, end);
  if (end != std::string_view::npos && (first == "services" || first.contains('.')))
    end = key.find('/', end + 1);
  return end == std::string_view::npos ? std::string_view() : key.substr(0, end + 1);
}

std::string_view KubernetesKeys::NamespaceOf(std::string_view key) const {
  const std::string_view resource = ResourceOf(key);
  if (resource.empty()) return {};
  const std::string_view rest = key.substr(root_.size() + resource.size());
  const bool has_layout = std::ranges::count(rest, '/') == (resource == "namespaces/" ? 0 : 1);
  return has_layout ? rest.substr(0, rest.find('/')) : std::string_view();
}

bool KubernetesKeys::IsTransient(std::string_view key) const {
  static constexpr std::array<std::string_view, 8> kTransient = {
      "ipaddresses/",        "events/",         "leases/", "masterleases/", "peerserverleases/",
      "services/endpoints/", "endpointslices/", "pods/"};
  return std::ranges::contains(kTransient, ResourceOf(key));
}

std::optional<std::string> KubernetesKeys::Seek(std::string_view name, const std::string& key) const {
  if (key < root_) return root_;
  if (!key.starts_with(root_)) return std::nullopt;
  if (NamespaceOf(key) == name) return key;
  const std::string_view resource = ResourceOf(key);
  if (resource.empty()) return key + '\0';
  const std::string all = root_ + std::string(resource);
  std::string wanted = all + std::string(name) + (resource == "namespaces/" ? "" : "/");
  if (key < wanted) return wanted;
  return key.starts_with(wanted) && wanted.ends_with('/') ? key + '\0' : PrefixEnd(all);
}

}  // namespace kvorum::undo
