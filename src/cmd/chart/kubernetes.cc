#include "cmd/chart/kubernetes.h"

#include <sys/mman.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstdlib>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/env.h"
#include "base/status.h"
#include "cmd/cli/http_call.h"
#include "fmt/format.h"

namespace kvorum::chart {
namespace {

constexpr int kMaxPods = 7;
constexpr std::chrono::seconds kPodTimeout(5);

std::string AccountFile(std::string_view name) {
  return fmt::format("/var/run/secrets/kubernetes.io/serviceaccount/{}", name);
}

KubernetesSecret::Texts TextsAt(const boost::json::value& object, std::string_view pointer) {
  boost::json::error_code error;
  const boost::json::value* const found = object.find_pointer(pointer, error);
  KubernetesSecret::Texts texts;
  if (found == nullptr || !found->is_object()) return texts;
  for (const auto& entry : found->get_object()) texts[std::string(entry.key())] = TextAt(entry.value(), "");
  return texts;
}

/// A mesh may have added containers to the pod.
bool RunsMember(const boost::json::value& pod) {
  for (int i = 0;; ++i) {
    const std::string status = fmt::format("/status/containerStatuses/{}", i);
    const std::string name = TextAt(pod, status + "/name");
    if (name.empty()) return false;
    if (name == "kvorum") return !TextAt(pod, status + "/state/running/startedAt").empty();
  }
}

/// TlsContext reads files, and a pod's file system is read-only.
class MemoryFile {
 public:
  MemoryFile() = default;
  MemoryFile(const MemoryFile&) = delete;
  MemoryFile& operator=(const MemoryFile&) = delete;
  ~MemoryFile() {
    if (fd_ >= 0) close(fd_);
  }

  /// Returns a path that is valid while this object exists.
  absl::StatusOr<std::string> Fill(const std::string& content) {
    if (fd_ < 0 || write(fd_, content.data(), content.size()) != std::ssize(content))
      return absl::ErrnoToStatus(errno, "cannot create a file in memory");
    return fmt::format("/proc/self/fd/{}", fd_);
  }

 private:
  const int fd_ = memfd_create("tls", MFD_CLOEXEC);
};

class InCluster final : public Kubernetes {
 public:
  absl::StatusOr<KubernetesSecret> ReadSecret(const std::string& name) override {
    const absl::StatusOr<boost::json::value> object = CallKubernetes("GET", "api/v1", "secrets/" + name);
    KubernetesSecret secret{.name = name};
    if (absl::IsNotFound(object.status())) return secret;
    if (!object.ok()) return object.status();
    secret.version = TextAt(*object, "/metadata/resourceVersion");
    secret.annotations = TextsAt(*object, "/metadata/annotations");
    for (const auto& [key, encoded] : TextsAt(*object, "/data")) {
      if (!absl::Base64Unescape(encoded, &secret.data[key]))
        return absl::DataLossError(fmt::format("the key {} of the secret {} is not base64", key, name));
    }
    return secret;
  }

  absl::Status WriteSecret(const KubernetesSecret& secret, const boost::json::object& metadata) override {
    boost::json::object merged = metadata;
    merged["name"] = secret.name;
    if (secret.exists()) merged["resourceVersion"] = secret.version;
    boost::json::value& given = merged["annotations"];
    boost::json::object& annotations = given.is_object() ? given.get_object() : given.emplace_object();
    for (const auto& [key, value] : secret.annotations) annotations[key] = value;
    boost::json::object data;
    for (const auto& [key, value] : secret.data) data[key] = absl::Base64Escape(value);
    boost::json::object body;
    body["metadata"] = std::move(merged);
    body["data"] = std::move(data);
    return (secret.exists() ? CallKubernetes("PATCH", "api/v1", "secrets/" + secret.name, body)
                            : CallKubernetes("POST", "api/v1", "secrets", body))
        .status();
  }

  absl::Status DeleteSecret(const KubernetesSecret& secret) override {
    boost::json::object options;
    options["preconditions"].emplace_object()["resourceVersion"] = secret.version;
    return CallKubernetes("DELETE", "api/v1", "secrets/" + secret.name, options).status();
  }

  absl::StatusOr<std::vector<std::string>> RunningMembers(const std::string& stateful_set) override {
    std::vector<std::string> addresses;
    for (int ordinal = 0; ordinal < kMaxPods; ++ordinal) {
      const absl::StatusOr<boost::json::value> pod =
          CallKubernetes("GET", "api/v1", fmt::format("pods/{}-{}", stateful_set, ordinal));
      if (absl::IsNotFound(pod.status())) continue;
      if (!pod.ok()) return pod.status();
      if (RunsMember(*pod)) addresses.push_back(TextAt(*pod, "/status/podIP"));
    }
    return addresses;
  }

  absl::Status CheckPodTls(const std::string& host, std::string_view port, const std::string& server_name,
                           const http::PemPair& own, const std::string& trusted_pem) override {
    MemoryFile pair;
    MemoryFile trusted;
    http::TlsOptions tls{.server_name = server_name};
    KVORUM_ASSIGN_OR_RETURN(tls.trusted_ca_file, trusted.Fill(trusted_pem));
    if (!own.certificate.empty()) {
      KVORUM_ASSIGN_OR_RETURN(tls.cert_file, pair.Fill(own.certificate + "\n" + own.key));
    }
    cli::Settings settings = SettingsForPod("https", host, port);
    KVORUM_ASSIGN_OR_RETURN(settings.cluster.tls, http::TlsContext::ForClient(tls));
    // In TLS 1.3, only a response shows that the client certificate was accepted.
    return cli::CallHttp(settings, "GET", "/version").status();
  }
};

}  // namespace

Kubernetes& InClusterKubernetes() {
  static InCluster kubernetes;
  return kubernetes;
}

cli::Settings SettingsForPod(std::string_view scheme, const std::string& host, std::string_view port) {
  cli::Settings settings;
  const bool is_ipv6 = host.contains(':');
  settings.cluster.endpoints = {fmt::format("{}://{}:{}", scheme, is_ipv6 ? "[" + host + "]" : host, port)};
  settings.cluster.dial_timeout = settings.command_timeout = kPodTimeout;
  return settings;
}

absl::StatusOr<boost::json::value> CallKubernetes(std::string_view method, std::string_view group,
                                                  std::string_view object, const boost::json::object& body) {
  const char* const host = std::getenv("KUBERNETES_SERVICE_HOST");  // NOLINT(concurrency-mt-unsafe)
  const char* const port = std::getenv("KUBERNETES_SERVICE_PORT");  // NOLINT(concurrency-mt-unsafe)
  if (host == nullptr || port == nullptr)
    return absl::FailedPreconditionError("not running in a Kubernetes pod");
  const absl::StatusOr<std::string> token = PosixEnv().ReadFile(AccountFile("token"));
  const absl::StatusOr<std::string> pod_namespace = PosixEnv().ReadFile(AccountFile("namespace"));
  if (!token.ok() || !pod_namespace.ok())
    return absl::FailedPreconditionError((token.ok() ? pod_namespace : token).status().message());
  cli::Settings settings = SettingsForPod("https", host, port);
  KVORUM_ASSIGN_OR_RETURN(settings.cluster.tls,
                          http::TlsContext::ForClient({.trusted_ca_file = AccountFile("ca.crt")}));
  KVORUM_ASSIGN_OR_RETURN(
      const http::ClientResponse response,
      cli::CallHttp(
          settings, std::string(method), fmt::format("/{}/namespaces/{}/{}", group, *pod_namespace, object),
          {{"authorization", "Bearer " + *token},
           {"content-type", method == "PATCH" ? "application/merge-patch+json" : "application/json"}},
          body.empty() ? "" : boost::json::serialize(body)));
  boost::json::error_code error;
  boost::json::value answer = boost::json::parse(response.body, error);
  if (response.status / 100 == 2 && !error) return answer;
  const std::string text = fmt::format("the Kubernetes API returned status {} for {} {}: {}", response.status,
                                       method, object, TextAt(answer, "/message"));
  if (response.status == 404) return absl::NotFoundError(text);
  return response.status == 403 ? absl::PermissionDeniedError(text) : absl::UnavailableError(text);
}

std::string TextAt(const boost::json::value& object, std::string_view pointer) {
  boost::json::error_code error;
  const boost::json::value* const found = object.find_pointer(pointer, error);
  if (found == nullptr) return "";
  if (const boost::json::string* const text = found->if_string()) return {text->data(), text->size()};
  return found->is_number() ? boost::json::serialize(*found) : "";
}

}  // namespace kvorum::chart
