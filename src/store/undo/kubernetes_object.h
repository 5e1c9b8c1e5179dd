#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::undo {

/// The few fields of a stored Kubernetes object that a rollback needs.
struct KubernetesObject {
  struct Owner {
    std::string uid;
    std::string kind;
    std::string name;
  };

  std::string api_version;
  std::string name;
  std::string name_of_namespace;
  std::string uid;
  std::vector<Owner> owners;
  std::optional<int64_t> deleted_unix_seconds;  ///< set once the object's deletion has begun
  /// Only meaningful for a Service: what no other Service may have, such as "address 10.96.0.7" and
  /// "node port 30080".
  std::vector<std::string> claims;
  bool has_selector = false;          ///< of a Service
  std::vector<std::string> versions;  ///< of a CustomResourceDefinition
  std::string holder;                 ///< of a Lease
};

/// Reads the API server's Protocol Buffers or JSON. Null for anything else, such as an encrypted value.
std::optional<KubernetesObject> ParseKubernetesObject(std::string_view value);

/// Whether the value is an object whose deletion has begun.
bool IsBeingDeleted(std::string_view value);

/// The beginning of an encrypted value, which names the key: "k8s:enc:aescbc:v1:january:". Otherwise empty.
std::string_view EncryptionKeyOf(std::string_view value);

}  // namespace kvorum::undo
