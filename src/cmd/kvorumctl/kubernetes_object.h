#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum::ctl {

/// The few fields of a stored Kubernetes object that a rollback needs.
struct KubernetesObject {
  std::string uid;
  std::vector<std::string> owner_uids;
  std::optional<int64_t> deleted_unix_seconds;  ///< set once the object's deletion has begun
  /// Only meaningful for a Service: what no other Service may have, such as "address 10.96.0.7" and
  /// "node port 30080".
  std::vector<std::string> claims;
};

/// Reads the API server's Protocol Buffers or JSON. Null for anything else, such as an encrypted value.
std::optional<KubernetesObject> ParseKubernetesObject(std::string_view value);

}  // namespace kvorum::ctl
