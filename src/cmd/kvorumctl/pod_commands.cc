#include <chrono>
#include <cstdlib>
#include <string>

#include "base/env.h"
#include "base/status.h"
#include "cmd/cli/ending.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/http_call.h"
#include "cmd/kvorumctl/metrics.h"
#include "config/go_text.h"
#include "fmt/format.h"

// The hooks of the Helm chart, whose image has no shell. They ask the members at their ports for metrics,
// which need no password: a pod's own copy of it is stale while it is being changed.

namespace kvorum::ctl {
namespace {

constexpr std::chrono::seconds kAskEvery(1);
constexpr std::chrono::seconds kAnswerTimeout(5);
/// A member without a leader may only be in the middle of an election.
constexpr std::chrono::seconds kElectionPatience(10);
/// Services take the pod out meanwhile. And pods that are deleted together, as by `helm uninstall`, have all
/// asked before the first of them stops.
constexpr std::chrono::seconds kLinger(2);
constexpr std::string_view kAccountFolder = "/var/run/secrets/kubernetes.io/serviceaccount";

cli::Settings At(const std::string& url) {
  cli::Settings settings;
  settings.cluster.endpoints = {url};
  settings.cluster.dial_timeout = settings.command_timeout = kAnswerTimeout;
  return settings;
}

/// What the cluster has of a member.
enum class Part : uint8_t {
  kNone,    ///< it does not answer, or has no vote
  kAdrift,  ///< it votes, and sees no cluster that works
  kSpare,   ///< it votes, and the others can go on without it, or never could
  kNeeded,  ///< without it, the majority is lost
};

Part PartOf(const std::string& url) {
  const absl::StatusOr<Metrics> metrics = ReadMetrics(At(url));
  if (!metrics.ok() || !metrics->Has("etcd_server_is_learner") || metrics->Sum("etcd_server_is_learner") != 0)
    return Part::kNone;
  const double tolerance = metrics->Sum("kvorum_cluster_failure_tolerance");
  if (metrics->Sum("kvorum_cluster_voters") < 3 || tolerance > 0) return Part::kSpare;
  return tolerance < 0 ? Part::kAdrift : Part::kNeeded;
}

absl::Status AwaitStop(Session& session) {
  const auto limit = config::ParseDuration(session.Text("within"));
  if (session.words().size() != 1 || !limit) return BadArguments("it takes one URL, and --within a duration");
  const MonotonicTime begin = SystemClock().Now();
  for (MonotonicTime worked = begin; SystemClock().Now() - begin < *limit; cli::Pause(kAskEvery)) {
    const Part part = PartOf(session.words()[0]);
    if (part == Part::kNeeded) worked = SystemClock().Now();
    if (part == Part::kNeeded || (part == Part::kAdrift && SystemClock().Now() - worked < kElectionPatience))
      continue;
    if (part == Part::kSpare) cli::Pause(kLinger);
    session.Say("The majority does not depend on this member", cli::JsonObject().Add("may_stop", true));
    return absl::OkStatus();
  }
  return cli::ExitWith(cli::kExitError, "the majority still depends on this member");
}

absl::Status CheckRollback(Session& session) {
  const std::vector<std::string>& urls = session.words();
  if (urls.empty()) return BadArguments("it takes the URL of the last pod that stays, and those of the rest");
  const auto refuse = [](const std::string& why, std::string_view advice) {
    return cli::ExitWith(cli::kExitError, why,
                         fmt::format("Nothing was changed, but Helm takes the release for pending now. To "
                                     "end that, run `helm rollback "
                                     "--no-hooks` to the revision that `helm history` calls deployed. {}",
                                     advice));
  };
  for (size_t i = 1; i < urls.size(); ++i) {
    if (PartOf(urls[i]) == Part::kNone) continue;
    return refuse(fmt::format("the rollback would take the voter {} away", urls[i]),
                  "Then scale down with `helm upgrade`.");
  }
  if (PartOf(urls[0]) == Part::kNeeded) {
    return refuse(fmt::format("the rollback would stop {} first, and lose the majority", urls[0]),
                  "Then bring the pod back that is not ready.");
  }
  session.Say("The rollback stops no member that the majority depends on",
              cli::JsonObject().Add("may_roll_back", true));
  return absl::OkStatus();
}

/// Merges `patch` into an object of the pod's namespace, with the rights of its service account.
absl::Status PatchInKubernetes(std::string_view object, std::string patch) {
  const char* const host = std::getenv("KUBERNETES_SERVICE_HOST");  // NOLINT(concurrency-mt-unsafe)
  const char* const port = std::getenv("KUBERNETES_SERVICE_PORT");  // NOLINT(concurrency-mt-unsafe)
  if (host == nullptr || port == nullptr)
    return absl::FailedPreconditionError("this is no pod of Kubernetes");
  const auto file = [](std::string_view name) { return fmt::format("{}/{}", kAccountFolder, name); };
  KVORUM_ASSIGN_OR_RETURN(const std::string token, PosixEnv().ReadFile(file("token")));
  KVORUM_ASSIGN_OR_RETURN(const std::string space, PosixEnv().ReadFile(file("namespace")));
  const bool is_ipv6 = std::string_view(host).find(':') != std::string_view::npos;
  cli::Settings settings = At(fmt::format("https://{}:{}", is_ipv6 ? fmt::format("[{}]", host) : host, port));
  http::TlsOptions tls;
  tls.trusted_ca_file = file("ca.crt");
  KVORUM_ASSIGN_OR_RETURN(settings.cluster.tls, http::TlsContext::ForClient(tls));
  KVORUM_ASSIGN_OR_RETURN(
      const http::ClientResponse response,
      CallHttp(settings, "PATCH", fmt::format("/api/v1/namespaces/{}/{}", space, object),
               {{"authorization", "Bearer " + token}, {"content-type", "application/merge-patch+json"}},
               std::move(patch)));
  if (response.status == 200) return absl::OkStatus();
  return absl::UnavailableError(fmt::format("Kubernetes answers {}: {}", response.status, response.body));
}

absl::Status NoteFounding(Session& session) {
  if (session.words().size() != 2) return BadArguments("it takes a URL, and the name of a ConfigMap");
  const auto is_ready = [&session] {
    const absl::StatusOr<http::ClientResponse> response = CallHttp(At(session.words()[0]), "GET", "/readyz");
    return response.ok() && response->status == 200;
  };
  while (!is_ready()) cli::Pause(kAskEvery);
  KVORUM_RETURN_IF_ERROR(PatchInKubernetes("configmaps/" + session.words()[1],
                                           R"({"data":{"ETCD_INITIAL_CLUSTER_STATE":"existing"}})"));
  session.Say("The cluster exists: from now on, empty pods only join it",
              cli::JsonObject().Add("noted", true));
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> PodCommands() {
  return {{.name = "pod await-stop",
           .usage = "URL",
           .summary = "For the Helm chart: waits while the majority depends on a member",
           .example = "pod await-stop http://localhost:2381",
           .group = Group::kUtility,
           .flags = {{"within", "5m", "Fail after so long"}},
           .output = Output::kText,
           .run = &AwaitStop},
          {.name = "pod check-rollback",
           .usage = "URL [URL...]",
           .summary = "For the Helm chart: fails if the first member is needed, or another one votes",
           .example = "pod check-rollback http://kvorum-2:2381 http://kvorum-3:2381",
           .group = Group::kUtility,
           .flags = {},
           .output = Output::kText,
           .run = &CheckRollback},
          {.name = "pod note-founding",
           .usage = "URL CONFIGMAP",
           .summary = "For the Helm chart: waits until a member is ready, and notes that in Kubernetes",
           .example = "pod note-founding http://kvorum-0:2381 kvorum-founded",
           .group = Group::kUtility,
           .flags = {},
           .output = Output::kText,
           .run = &NoteFounding}};
}

}  // namespace kvorum::ctl
