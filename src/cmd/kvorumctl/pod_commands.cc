#include <chrono>
#include <cstdlib>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "base/config/go_text.h"
#include "base/random.h"
#include "base/status.h"
#include "cmd/chart/kubernetes.h"
#include "cmd/chart/secrets.h"
#include "cmd/cli/ending.h"
#include "cmd/cli/http_call.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/metrics.h"
#include "fmt/format.h"
#include "net/http/io/host_lookup.h"

// The hooks and jobs of the Helm chart, whose image has no shell. The charts of earlier releases call these
// commands too, so their arguments must stay valid.

namespace kvorum::ctl {
namespace {

using chart::CallKubernetes;
using chart::TextAt;

constexpr std::chrono::seconds kPollInterval(1);
/// Longer than an election or a short stall. After this time, there is no quorum to protect.
constexpr std::chrono::seconds kOutageTimeout(30);
/// Gives Services time to stop routing to the pod.
constexpr std::chrono::seconds kLinger(2);
/// The member waits for unreachable voters several times before responding.
constexpr std::chrono::seconds kTurnTimeout(15);
constexpr const char* kOwnHost = "127.0.0.1";
/// With fewer voters, none can stop without an outage.
constexpr int kMinVotersWithSpare = 3;

/// A pod's member, by that member's own metrics.
enum class PodState : uint8_t {
  kNotVoting,  ///< the member is a learner, or is not running
  kUnresponsive,
  kWithoutQuorum,  ///< a voter that sees no working cluster
  kWithQuorum,     ///< or the cluster is too small to tolerate any failure
};

/// Does not log in, because a pod's copy of root's password is stale while the password is being changed.
PodState ReadPodState(const std::string& host) {
  const absl::StatusOr<Metrics> metrics =
      ReadMetrics(chart::SettingsForPod("http", host, chart::kPodMetricsPort));
  if (absl::IsDeadlineExceeded(metrics.status())) return PodState::kUnresponsive;
  if (!metrics.ok() || !metrics->Has("etcd_server_is_learner") || metrics->Sum("etcd_server_is_learner") != 0)
    return PodState::kNotVoting;
  const double tolerance = metrics->Sum("kvorum_cluster_failure_tolerance");
  const bool is_small = metrics->Sum("kvorum_cluster_voters") < kMinVotersWithSpare;
  return is_small || tolerance >= 0 ? PodState::kWithQuorum : PodState::kWithoutQuorum;
}

/// Asks this pod's member, which agrees on the turn with the other members (peer/stop_turn.h).
absl::Status RequestTurn() {
  cli::Settings settings = chart::SettingsForPod("https", kOwnHost, chart::kPodPeerPort);
  settings.command_timeout = kTurnTimeout;
  KVORUM_ASSIGN_OR_RETURN(settings.cluster.tls, http::TlsContext::ForClient({.cert_file = "/peer-tls/tls.crt",
                                                                             .key_file = "/peer-tls/tls.key",
                                                                             .skip_verify = true}));
  KVORUM_ASSIGN_OR_RETURN(const http::ClientResponse response,
                          cli::CallHttp(settings, "POST", "/kvorum/stop-turn"));
  return response.status == 200 ? absl::OkStatus() : absl::UnavailableError(response.body);
}

absl::Status AwaitStop(Session& session) {
  const auto limit = config::ParseDuration(session.Text("within"));
  if (session.words().size() != 1 || !limit)
    return BadArguments("pod await-stop takes one service name, and --within takes a duration");
  // Kubernetes expands no variables in a hook's arguments, so only the environment knows a copied pod's
  // namespace.
  const char* const own_service = std::getenv("CHART_MEMBERS_DOMAIN");  // NOLINT(concurrency-mt-unsafe)
  const std::string service = own_service != nullptr ? fmt::format("{}.", own_service) : session.words()[0];
  const MonotonicTime begin = SystemClock().Now();
  MonotonicTime last_quorum = begin;
  Random jitter(SystemEntropy());  // jitter, so that two pods that both yielded do not collide again
  absl::Status turn;
  for (; SystemClock().Now() - begin < *limit;
       cli::Pause(kPollInterval + std::chrono::milliseconds(jitter.Below(1000)))) {
    const PodState own = ReadPodState(kOwnHost);
    if (own == PodState::kWithQuorum) last_quorum = SystemClock().Now();
    // The DNS name disappears when the release is uninstalled.
    const bool is_uninstalled = absl::IsNotFound(http::LookupHost(service).status());
    if (own != PodState::kNotVoting && !is_uninstalled &&
        SystemClock().Now() - last_quorum <= kOutageTimeout) {
      turn = RequestTurn();
      if (!turn.ok()) continue;
      cli::Pause(kLinger);
    }
    session.PrintResult("This pod can be stopped now", cli::JsonObject().Add("may_stop", true));
    return absl::OkStatus();
  }
  return cli::ExitWith(cli::kExitError, "stopping this member would still cause quorum loss",
                       MessageView(turn));
}

/// A rolling update waits for each new pod to become ready, and a new cluster needs all pods. Corrected
/// values would therefore never reach the remaining pods of a failed first install.
absl::Status ReplaceOutdatedPods(Session& session, const boost::json::value& group) {
  const std::string revision = TextAt(group, "/status/updateRevision");
  if (revision.empty() || TextAt(group, "/spec/updateStrategy/type") != "RollingUpdate" ||
      TextAt(group, "/status/observedGeneration") != TextAt(group, "/metadata/generation"))
    return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const boost::json::value marker,
                          CallKubernetes("GET", "api/v1", "configmaps/" + session.words()[1]));
  if (!TextAt(marker, "/data/ETCD_INITIAL_CLUSTER_STATE").empty()) return absl::OkStatus();
  for (int ordinal = 0;; ++ordinal) {
    const std::string path = fmt::format("pods/{}-{}", session.words()[0], ordinal);
    KVORUM_ASSIGN_OR_RETURN(const boost::json::value pod, CallKubernetes("GET", "api/v1", path));
    if (TextAt(pod, "/metadata/labels/controller-revision-hash") == revision ||
        !TextAt(pod, "/metadata/deletionTimestamp").empty())
      continue;
    boost::json::object options;
    options["preconditions"].emplace_object()["uid"] = TextAt(pod, "/metadata/uid");
    KVORUM_RETURN_IF_ERROR(CallKubernetes("DELETE", "api/v1", path, options).status());
    session.PrintResult(fmt::format("Deleted {}, which has outdated values", path),
                        cli::JsonObject().Text("deleted", path));
  }
}

absl::Status RecordBootstrap(Session& session) {
  if (session.words().size() != 2)
    return BadArguments("pod note-founding takes the names of a StatefulSet and a ConfigMap");
  // Asks Kubernetes, because the reachable members may belong to an earlier release that is still stopping.
  for (;; cli::Pause(kPollInterval)) {
    KVORUM_ASSIGN_OR_RETURN(const boost::json::value group,
                            CallKubernetes("GET", "apis/apps/v1", "statefulsets/" + session.words()[0]));
    // Kubernetes leaves a count of 0 out.
    if (!TextAt(group, "/status/readyReplicas").empty()) break;
    // Ends with an error at the first missing pod.
    if (TextAt(group, "/status/updatedReplicas") != TextAt(group, "/status/replicas"))
      ReplaceOutdatedPods(session, group).IgnoreError();
  }
  boost::json::object patch;
  patch["data"].emplace_object()["ETCD_INITIAL_CLUSTER_STATE"] = "existing";
  KVORUM_RETURN_IF_ERROR(
      CallKubernetes("PATCH", "api/v1", "configmaps/" + session.words()[1], patch).status());
  session.PrintResult("The cluster is bootstrapped: from now on, empty pods only join it",
                      cli::JsonObject().Add("noted", true));
  return absl::OkStatus();
}

absl::Status MakeSecrets(Session& session) {
  const auto limit = config::ParseDuration(session.Text("within"));
  boost::json::error_code error;
  const boost::json::value metadata = boost::json::parse(session.Text("metadata"), error);
  KVORUM_ASSIGN_OR_RETURN(const size_t days, CountOf(session.arguments(), "days"));
  if (session.words().size() != 2 || !limit || !metadata.is_object() ||
      days >= std::numeric_limits<int>::max())
    return BadArguments(
        "pod make-secrets takes the names of a StatefulSet and its service, --within takes a duration, "
        "--days "
        "a number of days, and --metadata a JSON object");
  const chart::ChartSecrets wanted{.name = session.words()[0],
                                   .members_domain = session.words()[1],
                                   .has_root_password = session.IsOn("root-password"),
                                   .server_hosts = SplitList(session.Text("server-hosts")),
                                   .peer_hosts = SplitList(session.Text("peer-hosts")),
                                   .has_client_tls = !session.IsOn("plain-clients"),
                                   .ca_numbers = SplitList(session.Text("authorities")),
                                   .days = static_cast<int>(days),
                                   .metadata = metadata.get_object(),
                                   .on_written = [&session](const std::string& secret) {
                                     session.PrintResult("Wrote the secret " + secret,
                                                         cli::JsonObject().Text("wrote", secret));
                                   }};
  const MonotonicTime end = SystemClock().Now() + *limit;
  for (absl::Status previous;; cli::Pause(2 * kPollInterval)) {
    const absl::Status status = chart::ReconcileSecrets(wanted, chart::InClusterKubernetes());
    if (status.ok()) break;
    const std::string why(status.message());
    // The chart does not repeat a job that ends with this status.
    if (absl::IsFailedPrecondition(status)) return cli::ExitWith(cli::kExitInvalidInput, why);
    if (SystemClock().Now() >= end) return cli::ExitWith(cli::kExitError, why);
    if (std::exchange(previous, status) != status) cli::PrintNotice(why + "\n");
    KVORUM_RETURN_IF_ERROR(session.Flush());
  }
  session.PrintResult("The secrets are up to date", cli::JsonObject().Add("up_to_date", true));
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> PodCommands() {
  return {{.name = "pod await-stop",
           .usage = "SERVICE",
           .summary = "For the Helm chart: waits until this pod can stop without quorum loss",
           .example = "pod await-stop kvorum-members",
           .group = Group::kHidden,
           .flags = {{"within", "5m", "Fail after this duration"}},
           .output = Output::kText,
           .run = &AwaitStop},
          {.name = "pod note-founding",
           .usage = "STATEFULSET CONFIGMAP",
           .summary =
               "For the Helm chart: waits until a pod is ready, then records the bootstrap in the ConfigMap",
           .example = "pod note-founding kvorum kvorum-founded",
           .group = Group::kHidden,
           .output = Output::kText,
           .run = &RecordBootstrap},
          {.name = "pod make-secrets",
           .usage = "STATEFULSET SERVICE",
           .summary = "For the Helm chart: creates missing secrets, renews certificates and rotates CAs",
           .example = "pod make-secrets kvorum kvorum-members.default.svc.cluster.local --root-password",
           .group = Group::kHidden,
           .flags = {{"root-password", "false", "Create a password for root", true},
                     {"server-hosts", "", "Issue a server certificate for these hosts"},
                     {"peer-hosts", "", "With --server-hosts: issue a peer certificate for these hosts"},
                     {"plain-clients", "false", "The members serve clients without TLS", true},
                     {"authorities", "", "The numbers of the trusted CAs, of which the first signs"},
                     {"days", "3650", "How long a certificate is valid"},
                     {"metadata", "{}", "The labels and annotations of each secret, as JSON"},
                     {"within", "10m", "Fail after this duration"}},
           .output = Output::kText,
           .run = &MakeSecrets}};
}

}  // namespace kvorum::ctl
