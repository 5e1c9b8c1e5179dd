#pragma once

#include <boost/json.hpp>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "cmd/cli/settings.h"
#include "net/http/tls/issuer.h"

namespace kvorum::chart {

inline constexpr std::string_view kPodClientPort = "2379";
inline constexpr std::string_view kPodPeerPort = "2380";
inline constexpr std::string_view kPodMetricsPort = "2381";

/// Settings for CallHttp, with a short timeout. `host` may be an IPv6 address.
cli::Settings SettingsForPod(std::string_view scheme, const std::string& host, std::string_view port);

/// Calls the Kubernetes API from inside a pod, with the rights of the pod's service account. `object` is a
/// path in the pod's namespace, such as "secrets/kvorum-root"; `group` is "api/v1" or "apis/apps/v1". The
/// body of a PATCH is a merge patch. Errors: NotFound; PermissionDenied; FailedPrecondition outside a pod;
/// otherwise, another attempt may succeed.
absl::StatusOr<boost::json::value> CallKubernetes(std::string_view method, std::string_view group,
                                                  std::string_view object,
                                                  const boost::json::object& body = {});

/// The string or number at a JSON pointer such as "/metadata/uid"; empty if there is none.
std::string TextAt(const boost::json::value& object, std::string_view pointer);

/// A Secret in the namespace of the pod that this process runs in.
struct KubernetesSecret {
  using Texts = std::map<std::string, std::string>;

  std::string name;
  std::string version{};  ///< the resourceVersion that was read; empty if the Secret does not exist
  Texts data{};           ///< decoded
  Texts annotations{};

  bool exists() const { return !version.empty(); }
  // Both return an empty string for a missing key.
  std::string Data(const std::string& key) const { return data.contains(key) ? data.at(key) : ""; }
  std::string Annotation(const std::string& key) const {
    return annotations.contains(key) ? annotations.at(key) : "";
  }
};

/// The Secrets and pods that the secrets controller works on. Errors: those of CallKubernetes.
class Kubernetes {
 public:
  virtual ~Kubernetes() = default;

  /// A missing Secret is not an error.
  virtual absl::StatusOr<KubernetesSecret> ReadSecret(const std::string& name) = 0;
  /// Creates the Secret, or merges `secret` into the existing one. Fails if the Secret has changed since
  /// ReadSecret. `metadata` has further labels and annotations.
  virtual absl::Status WriteSecret(const KubernetesSecret& secret, const boost::json::object& metadata) = 0;
  virtual absl::Status DeleteSecret(const KubernetesSecret& secret) = 0;

  /// The addresses of the pods whose member is running, including members that this process cannot reach.
  virtual absl::StatusOr<std::vector<std::string>> RunningMembers(const std::string& stateful_set) = 0;
  /// Checks that the member accepts `own` as a client certificate, and that the member's certificate is valid
  /// for `server_name` and was signed by a CA in `trusted_pem`. An empty `own` sends no certificate.
  virtual absl::Status CheckPodTls(const std::string& host, std::string_view port,
                                   const std::string& server_name, const http::PemPair& own,
                                   const std::string& trusted_pem) = 0;
};

/// The namespace of the pod that this process runs in.
Kubernetes& InClusterKubernetes();

}  // namespace kvorum::chart
