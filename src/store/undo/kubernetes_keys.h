#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace kvorum::undo {

/// How a Kubernetes API server names its keys: ROOT RESOURCE/[NAMESPACE/]NAME. A resource has two segments if
/// the first is an API group, which always contains a dot, or is "services".
class KubernetesKeys {
 public:
  static constexpr std::string_view kDefaultRoot = "/registry/";

  /// `root` is the API server's --etcd-prefix. REQUIRES: `root` ends with a slash
  explicit KubernetesKeys(std::string_view root = kDefaultRoot) : root_(root) {}

  /// The layout in which `key` has this value, for any --etcd-prefix. Empty unless the value is an object of
  /// an API server. An encrypted object outside the default root is taken to be in a namespace.
  static std::optional<KubernetesKeys> Of(std::string_view key, std::string_view value);

  const std::string& root() const { return root_; }
  std::string KeyOfNamespace(std::string_view name) const {
    return root_ + "namespaces/" + std::string(name);
  }

  /// "pods/", "services/specs/" or "example.com/widgets/". Empty for a key outside of the layout.
  std::string_view ResourceOf(std::string_view key) const;
  /// The namespace that contains the object, or that the object is. Empty for other keys.
  std::string_view NamespaceOf(std::string_view key) const;
  /// Whether the key is an event, a Lease, an endpoint, a Pod or an allocated address. Kubernetes creates
  /// these by itself, so old versions would be wrong.
  bool IsTransient(std::string_view key) const;
  /// A client::Seek for the keys of one namespace.
  std::optional<std::string> Seek(std::string_view name, const std::string& key) const;

 private:
  std::string root_;
};

}  // namespace kvorum::undo
