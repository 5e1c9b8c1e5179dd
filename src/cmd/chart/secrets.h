#pragma once

#include <boost/json.hpp>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cmd/chart/kubernetes.h"

namespace kvorum::chart {

/// The secrets that the Helm chart's values ask for (docs/guide/helm.md, "Secrets").
struct ChartSecrets {
  std::string name;            ///< of the StatefulSet; each secret's name begins with it
  std::string members_domain;  ///< a name in every certificate
  bool has_root_password = false;
  // The hosts of each certificate; empty if the user supplies the certificate.
  std::vector<std::string> server_hosts{};
  std::vector<std::string> peer_hosts{};
  bool has_client_tls = true;
  /// The numbers of the trusted CAs, of which the first signs. Empty: no change.
  std::vector<std::string> ca_numbers{};
  int days = 0;                    ///< how long a certificate is valid
  boost::json::object metadata{};  ///< labels and annotations of each secret
  std::function<void(const std::string& secret)> on_written{};
};

/// Creates missing secrets, renews certificates, and takes the next step of a CA rotation. Can be interrupted
/// and repeated at any point. Errors: FailedPrecondition if a person has to act, with the steps to take;
/// after any other error, call again.
absl::Status ReconcileSecrets(const ChartSecrets& wanted, Kubernetes& kubernetes);

}  // namespace kvorum::chart
