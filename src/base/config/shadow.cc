#include "base/config/shadow.h"

#include <algorithm>

#include "fmt/format.h"

namespace kvorum::config {
namespace {

bool RequiresClientCertificates(const Config& config) {
  const auto is_guarded = [&config](const Url& url) {
    return url.IsSocket() || (url.IsSecure() && (config.client_cert_auth || !config.trusted_ca_file.empty()));
  };
  return std::ranges::all_of(config.listen_client_urls, is_guarded) &&
         std::ranges::all_of(config.listen_client_http_urls, is_guarded);
}

}  // namespace

absl::Status SettleShadow(absl::FunctionRef<bool(std::string_view flag)> given, Config& config,
                          std::vector<Note>& notes) {
  if (!config.is_shadow()) return absl::OkStatus();
  const auto warn_if = [&](bool is_set, std::string_view flag, std::string_view why) {
    if (is_set && given(flag))
      notes.push_back({LogLevel::kWarn, fmt::format("--{} has no effect on a shadow: {}.", flag, why), {}});
  };
  warn_if(true, "advertise-client-urls", "clients must not find a shadow");
  config.advertise_client_urls.clear();
  warn_if(config.quota_backend_bytes > 0, "quota-backend-bytes", "the voters enforce the quota");
  config.quota_backend_bytes = -1;
  // etcd 3.5 lowers the cluster version to that of the oldest member.
  warn_if(!config.cluster_version_limit.empty(), "cluster-version-limit", "the voters decide the version");
  config.cluster_version_limit.clear();
  warn_if(config.enable_v2, "enable-v2", "the v2 API would bypass etcd's authentication");
  config.enable_v2 = false;
  warn_if(config.leader_priority != 0, "leader-priority", "a shadow never stays leader");
  config.leader_priority = 0;
  if (given("join") || config.force_new_cluster || config.proxy != "off")
    return absl::InvalidArgumentError(
        "--role shadow cannot be used with --join, --force-new-cluster or --proxy");
  if (config.initial_cluster_state != "existing") {
    return absl::InvalidArgumentError(
        "--role shadow needs --initial-cluster-state existing, and the other settings that `etcdctl member "
        "add "
        "--learner` has printed");
  }
  const bool is_open_on_purpose = given("client-cert-auth") && !config.client_cert_auth;
  if (!config.peer_cert_file.empty() && !RequiresClientCertificates(config) && !is_open_on_purpose) {
    return absl::InvalidArgumentError(
        "this shadow would serve all keys to clients that have no certificate: give it only https client "
        "URLs, and "
        "--trusted-ca-file like etcd's. If etcd requires no client certificates either, set "
        "--client-cert-auth to false");
  }
  return absl::OkStatus();
}

}  // namespace kvorum::config
