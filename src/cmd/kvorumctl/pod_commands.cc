#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <string>
#include <vector>

#include "base/env.h"
#include "base/random.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/http_call.h"
#include "cmd/kvorumctl/leaving_sign.h"
#include "cmd/kvorumctl/metrics.h"
#include "config/go_text.h"
#include "fmt/format.h"
#include "http/io/host_lookup.h"

// The hooks of the Helm chart, whose image has no shell. They ask the members at their ports for metrics,
// which need no password: a pod's own copy of it is stale while it is being changed.

namespace kvorum::ctl {
namespace {

constexpr std::chrono::seconds kAskEvery(1);
constexpr std::chrono::seconds kAnswerTimeout(5);
/// An election or a short stall is over by then. Afterwards, there is no majority to keep.
constexpr std::chrono::seconds kOutagePatience(30);
/// Services take the pod out meanwhile.
constexpr std::chrono::seconds kLinger(2);
/// Of fewer voters, none can stop without an outage.
constexpr int kFewestWithSpare = 3;
constexpr std::string_view kAccountFolder = "/var/run/secrets/kubernetes.io/serviceaccount";

cli::Settings At(std::string_view scheme, const std::string& host, std::string_view port) {
  cli::Settings settings;
  const bool is_ipv6 = host.find(':') != std::string::npos;
  settings.cluster.endpoints = {fmt::format("{}://{}:{}", scheme, is_ipv6 ? "[" + host + "]" : host, port)};
  settings.cluster.dial_timeout = settings.command_timeout = kAnswerTimeout;
  return settings;
}

cli::Settings MetricsAt(const std::string& host) { return At("http", host, "2381"); }

/// What the cluster has of a member, as far as that knows.
enum class Part : uint8_t {
  kNone,    ///< it does not run, or has no vote
  kSilent,  ///< it does not answer in time
  kAdrift,  ///< it sees no cluster that works
  kSpare,   ///< the others can go on without it, or never could
  kNeeded,  ///< without it, the majority is lost
};

struct View {
  Part part = Part::kNone;
  int voters = 0;
};

View ViewOf(const std::string& host) {
  const absl::StatusOr<Metrics> metrics = ReadMetrics(MetricsAt(host));
  if (absl::IsDeadlineExceeded(metrics.status())) return {.part = Part::kSilent};
  if (!metrics.ok() || !metrics->Has("etcd_server_is_learner") || metrics->Sum("etcd_server_is_learner") != 0)
    return {};
  const double tolerance = metrics->Sum("kvorum_cluster_failure_tolerance");
  const auto voters = static_cast<int>(metrics->Sum("kvorum_cluster_voters"));
  if (voters < kFewestWithSpare || tolerance > 0) return {Part::kSpare, voters};
  return {tolerance < 0 ? Part::kAdrift : Part::kNeeded, voters};
}

bool Votes(const View& view) { return view.part != Part::kNone && view.part != Part::kSilent; }

bool IsReady(const std::string& host) {
  const absl::StatusOr<http::ClientResponse> response = CallHttp(MetricsAt(host), "GET", "/readyz");
  return response.ok() && response->status == 200;
}

/// Whether a majority stays, also if other pods are being stopped. This pod then counts as gone for them.
absl::StatusOr<bool> TakeTurn(const std::vector<std::string>& pods, const View& own) {
  KVORUM_ASSIGN_OR_RETURN(const LeavingSign sign, LeavingSign::Raise());
  int voters = own.part == Part::kSilent ? static_cast<int>(pods.size()) : own.voters;
  int staying = 0;
  for (const std::string& pod : pods) {
    // In this order: a sign goes when its member has gone, and one that is catching up does not know yet that
    // it has no vote.
    if (LeavingSign::MayBeRaisedAt(pod)) continue;
    const bool is_ready = IsReady(pod);
    const View view = ViewOf(pod);
    voters = std::max(voters, view.voters);
    staying += is_ready && Votes(view) ? 1 : 0;
  }
  if (voters >= kFewestWithSpare && 2 * staying <= voters) return false;
  KVORUM_RETURN_IF_ERROR(sign.Keep());
  return true;
}

absl::Status AwaitStop(Session& session) {
  const auto limit = config::ParseDuration(session.Text("within"));
  if (session.words().size() != 1 || !limit)
    return BadArguments("pod await-stop takes one service name, and --within takes a duration");
  const MonotonicTime begin = SystemClock().Now();
  MonotonicTime worked = begin;
  Random chance(SystemEntropy());  // two that have given way to each other do not meet again
  for (; SystemClock().Now() - begin < *limit;
       cli::Pause(kAskEvery + std::chrono::milliseconds(chance.Below(1000)))) {
    const View own = ViewOf("127.0.0.1");
    const absl::StatusOr<std::vector<std::string>> pods = http::LookupHost(session.words()[0]);
    if (own.part == Part::kSpare || own.part == Part::kNeeded) worked = SystemClock().Now();
    // The name goes when the release is uninstalled.
    bool may_stop = own.part == Part::kNone || absl::IsNotFound(pods.status()) ||
                    SystemClock().Now() - worked > kOutagePatience;
    if (!may_stop && pods.ok()) {
      KVORUM_ASSIGN_OR_RETURN(may_stop, TakeTurn(*pods, own));
      if (may_stop) cli::Pause(kLinger);
    }
    if (!may_stop) continue;
    session.Say("This pod can be stopped now", cli::JsonObject().Add("may_stop", true));
    return absl::OkStatus();
  }
  return cli::ExitWith(cli::kExitError, "stopping this member would still cause quorum loss");
}

absl::Status CheckRollback(Session& session) {
  const std::vector<std::string>& pods = session.words();
  if (pods.empty())
    return BadArguments(
        "pod check-rollback takes the last pod that stays, followed by the pods that the rollback removes");
  const auto refuse = [](const std::string& why, std::string_view advice) {
    return cli::ExitWith(
        cli::kExitError, why,
        fmt::format("Nothing was changed, but Helm now marks the release as pending. To clear that, run "
                    "`helm rollback --no-hooks` to the revision that `helm history` shows as deployed. {}",
                    advice));
  };
  for (size_t i = 1; i < pods.size(); ++i) {
    // One that has no vote may get it before it is stopped.
    const absl::Status answer = CallHttp(MetricsAt(pods[i]), "GET", "/livez").status();
    if (!answer.ok() && !absl::IsDeadlineExceeded(answer)) continue;
    return refuse(fmt::format("the rollback would remove the running member {}", pods[i]),
                  "Then scale down with `helm upgrade`.");
  }
  if (ViewOf(pods[0]).part == Part::kNeeded) {
    return refuse(fmt::format("the rollback would stop {} first, and cause quorum loss", pods[0]),
                  "Then fix the pod that is not ready.");
  }
  session.Say("No reachable pod blocks the rollback", cli::JsonObject().Add("may_roll_back", true));
  return absl::OkStatus();
}

/// Reads an object of the pod's namespace, with the rights of its service account, or merges `patch` into it.
absl::StatusOr<std::string> CallKubernetes(std::string_view group, std::string_view object,
                                           const std::string& patch = "") {
  const char* const host = std::getenv("KUBERNETES_SERVICE_HOST");  // NOLINT(concurrency-mt-unsafe)
  const char* const port = std::getenv("KUBERNETES_SERVICE_PORT");  // NOLINT(concurrency-mt-unsafe)
  if (host == nullptr || port == nullptr)
    return absl::FailedPreconditionError("not running in a Kubernetes pod");
  const auto file = [](std::string_view name) { return fmt::format("{}/{}", kAccountFolder, name); };
  KVORUM_ASSIGN_OR_RETURN(const std::string token, PosixEnv().ReadFile(file("token")));
  KVORUM_ASSIGN_OR_RETURN(const std::string space, PosixEnv().ReadFile(file("namespace")));
  cli::Settings settings = At("https", host, port);
  http::TlsOptions tls;
  tls.trusted_ca_file = file("ca.crt");
  KVORUM_ASSIGN_OR_RETURN(settings.cluster.tls, http::TlsContext::ForClient(tls));
  KVORUM_ASSIGN_OR_RETURN(
      const http::ClientResponse response,
      CallHttp(settings, patch.empty() ? "GET" : "PATCH",
               fmt::format("/{}/namespaces/{}/{}", group, space, object),
               {{"authorization", "Bearer " + token}, {"content-type", "application/merge-patch+json"}},
               patch));
  if (response.status == 200) return response.body;
  return absl::UnavailableError(
      fmt::format("the Kubernetes API returned status {}: {}", response.status, response.body));
}

absl::Status NoteFounding(Session& session) {
  if (session.words().size() != 2)
    return BadArguments("pod note-founding takes the names of a StatefulSet and a ConfigMap");
  // The members are not asked, for they may be those of an earlier release that have not stopped yet.
  for (;; cli::Pause(kAskEvery)) {
    KVORUM_ASSIGN_OR_RETURN(const std::string group,
                            CallKubernetes("apis/apps/v1", "statefulsets/" + session.words()[0]));
    // Kubernetes leaves a count of 0 out.
    if (group.find(R"("readyReplicas":)") != std::string::npos) break;
  }
  KVORUM_RETURN_IF_ERROR(CallKubernetes("api/v1", "configmaps/" + session.words()[1],
                                        R"({"data":{"ETCD_INITIAL_CLUSTER_STATE":"existing"}})")
                             .status());
  session.Say("The cluster is bootstrapped: from now on, empty pods only join it",
              cli::JsonObject().Add("noted", true));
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
          {.name = "pod check-rollback",
           .usage = "HOST [HOST...]",
           .summary =
               "For the Helm chart: fails if quorum depends on the first HOST, or if another HOST is running",
           .example = "pod check-rollback kvorum-2.kvorum-members kvorum-3.kvorum-members",
           .group = Group::kHidden,
           .flags = {},
           .output = Output::kText,
           .run = &CheckRollback},
          {.name = "pod note-founding",
           .usage = "STATEFULSET CONFIGMAP",
           .summary =
               "For the Helm chart: waits until a pod is ready, then records the bootstrap in the ConfigMap",
           .example = "pod note-founding kvorum kvorum-founded",
           .group = Group::kHidden,
           .flags = {},
           .output = Output::kText,
           .run = &NoteFounding}};
}

}  // namespace kvorum::ctl
