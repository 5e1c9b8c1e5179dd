#include "cmd/kvorumctl/cluster_view.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "base/status.h"
#include "cmd/cli/http_call.h"
#include "cmd/kvorumctl/endpoints.h"
#include "cmd/kvorumctl/member_probes.h"
#include "fmt/format.h"
#include "node/health/report_format.h"
#include "node/health/summary.h"

namespace kvorum::ctl {
namespace {

using health::ClusterHealth;
using MaybeView = absl::StatusOr<ClusterView>;

/// etcd members have no cluster view, so this builds one by probing each member.
ClusterHealth ViewOfEtcd(Session& session, cli::Connection& connection,
                         const etcdserverpb::MemberListResponse& list) {
  const std::vector<MemberProbe> probes =
      ProbeMembers(session, list, connection.settings().cluster.endpoints[0]);
  ClusterHealth view = HealthOf(probes);
  view.local.id = MemberId(list.header().member_id());
  view.local.report.cluster = ClusterId(list.header().cluster_id());
  if (std::ranges::all_of(view.members, &health::MemberHealth::answers)) return view;
  // The peer metrics cover shadows, and members whose client URL leads to another member. They are not used
  // for unreachable members, because etcd keeps counting a powered-off peer as active.
  const absl::StatusOr<Metrics> metrics = ReadMetrics(connection.settings());
  for (size_t i = 0; i < probes.size(); ++i) {
    health::MemberHealth& member = view.members[i];
    const bool looks_like_shadow = !member.name.empty() && member.client_urls.empty();
    if (!probes[i].is_wrong_member && !looks_like_shadow) continue;
    const std::string series = fmt::format(R"(etcd_network_active_peers{{Local="{:x}",Remote="{:x}"}})",
                                           view.local.id.value(), member.id.value());
    // Without the metrics, nothing shows that a shadow is down.
    member.answers = member.answers || (metrics.ok() ? metrics->Sum(series) > 0 : looks_like_shadow);
    // An initial member that has never started also has a name and no client URL.
    if (looks_like_shadow && (member.answers || !member.votes()))
      member.last_profile =
          health::Profile{.peer_urls = {}, .zone = "", .is_replica = true, .is_shadow = true};
  }
  return view;
}

/// etcd members send no reports to their peers, and an etcd leader reports nothing about followers.
ClusterHealth WithEtcdReports(Session& session, const std::string& endpoint, ClusterHealth view,
                              const etcdserverpb::MemberListResponse& list) {
  etcdserverpb::MemberListResponse unreported;
  for (const etcdserverpb::Member& listed : list.members()) {
    const health::MemberHealth& member = *view.Find(MemberId(listed.id()));
    if (member.answers && !member.report && !member.progress) *unreported.add_members() = listed;
  }
  const ClusterHealth outside = HealthOf(ProbeMembers(session, unreported, endpoint));
  for (health::MemberHealth& member : view.members) {
    if (const health::MemberHealth* const probed = outside.Find(member.id)) member.report = probed->report;
  }
  return view;
}

MaybeView ViewThrough(Session& session, cli::Connection& connection) {
  kvorumpb::MembersRequest request;
  request.set_since_unix_seconds(health::kEndOfTime);
  const auto members = connection.CallRaw<kvorumpb::MembersResponse>("/kvorumpb.Console/Members", request,
                                                                     client::Retry::kYes);
  if (!members.ok() && !absl::IsUnimplemented(members.status())) return connection.Explain(members.status());
  KVORUM_ASSIGN_OR_RETURN(const auto list, connection.ListMembers());
  const std::string& endpoint = connection.settings().cluster.endpoints[0];
  return ClusterView{
      .health = members.ok() ? WithEtcdReports(session, endpoint, health::DecodeView(*members, list), list)
                             : ViewOfEtcd(session, connection, list),
      .endpoint = endpoint};
}

cli::Settings OnlyAt(cli::Settings settings, const std::string& endpoint) {
  settings.cluster.endpoints = {endpoint};
  return settings;
}

/// Returns Cancelled for an unreachable endpoint, on which a gRPC call would wait for the whole timeout.
std::vector<MaybeView> ViewsAt(Session& session, const cli::Settings& settings,
                               const std::vector<std::string>& endpoints) {
  return CallEach<MaybeView>(endpoints, [&](const std::string& endpoint) -> MaybeView {
    const absl::StatusOr<http::ClientResponse> version =
        cli::CallHttp(OnlyAt(settings, endpoint), "GET", "/version");
    if (!version.ok()) return absl::CancelledError("");
    if (version->status == 503)
      return cli::ExitWith(cli::kExitError, fmt::format("{} is not serving clients yet", endpoint));
    KVORUM_ASSIGN_OR_RETURN(const auto connection, session.ConnectTo(endpoint));
    return ViewThrough(session, *connection);
  });
}

void KeepBest(const std::vector<MaybeView>& views, MaybeView& best) {
  for (const MaybeView& view : views) {
    const bool is_better =
        best.ok() ? view.ok() && view->health.local.report.cluster == best->health.local.report.cluster &&
                        health::IsBetterView(view->health, best->health)
                  : view.ok() || absl::IsCancelled(best.status());
    if (is_better) best = view;
  }
}

identity::HistoryId HistoryOf(const ClusterHealth& view) {
  const health::MemberHealth* const own = view.Find(view.local.id);
  return own != nullptr && own->report ? own->report->history.value_or(identity::HistoryId())
                                       : identity::HistoryId();
}

bool AreOfOneHistory(const ClusterHealth& a, const ClusterHealth& b) {
  return a.local.report.cluster == b.local.report.cluster && identity::Match(HistoryOf(a), HistoryOf(b));
}

void AddOtherHistories(const std::vector<MaybeView>& views, ClusterView& best) {
  for (const MaybeView& view : views) {
    if (!view.ok() || view->health.local.report.cluster != best.health.local.report.cluster ||
        AreOfOneHistory(view->health, best.health))
      continue;
    const auto known = std::ranges::find_if(best.other_histories, [&view](const ClusterView& other) {
      return AreOfOneHistory(other.health, view->health);
    });
    if (known == best.other_histories.end()) {
      best.other_histories.push_back(*view);
    } else if (health::IsBetterView(view->health, known->health)) {
      *known = *view;
    }
  }
}

void WarnOfOtherClusters(const std::vector<MaybeView>& views, const ClusterView& shown) {
  const ClusterId own = shown.health.local.report.cluster;
  for (const MaybeView& view : views) {
    if (!view.ok() || view->health.local.report.cluster == own) continue;
    cli::PrintNotice(
        fmt::format("Warning: {} belongs to cluster {:x}, but this is a report on cluster {:x}, through {}\n",
                    view->endpoint, view->health.local.report.cluster.value(), own.value(), shown.endpoint));
  }
}

/// Members that cannot reach each other may all respond here. Their own reports then show that none leads.
void AddSelfReports(const std::vector<MaybeView>& views, ClusterHealth& best) {
  for (const MaybeView& view : views) {
    if (!view.ok() || !AreOfOneHistory(view->health, best)) continue;
    const health::MemberHealth* const own = view->health.Find(view->health.local.id);
    if (own == nullptr || !own->report || own->report->leader != MemberId(0)) continue;
    for (health::MemberHealth& member : best.members) {
      if (member.id == own->id && !member.answers) member = *own;
    }
  }
}

/// In a view through etcd, a replica looks like a learner that waits for its promotion.
void MarkReplicas(const std::vector<MaybeView>& views, ClusterHealth& best) {
  for (const MaybeView& view : views) {
    if (!view.ok() || !AreOfOneHistory(view->health, best) || !view->health.local.report.profile.is_replica)
      continue;
    for (health::MemberHealth& member : best.members) {
      if (member.id == view->health.local.id && member.report) member.report->profile.is_replica = true;
    }
  }
}

/// Lists IDs, because names and addresses need a login, which needs a quorum.
std::string MissingPeers(const Metrics& metrics) {
  const std::vector<std::string> own = metrics.LabelsOf("etcd_network_known_peers", "Local");
  const std::vector<std::string> active = metrics.LabelsOf("etcd_network_active_peers", "Remote");
  std::vector<std::string> missing = metrics.LabelsOf("etcd_network_known_peers", "Remote");
  std::erase_if(missing, [&](const std::string& id) {
    return std::ranges::contains(own, id) || std::ranges::contains(active, id);
  });
  return missing.empty() ? "" : fmt::format("; no connection to member {}", fmt::join(missing, " and "));
}

/// etcd shows only the commit index.
health::LogReach LogEndIn(const health::Samples& metrics) {
  const double index = std::max(metrics.Sum("kvorum_server_last_log_index"),
                                metrics.Sum("etcd_server_proposals_committed_total"));
  return {.last_term = static_cast<uint64_t>(metrics.Sum("kvorum_server_last_log_term")),
          .last_index = static_cast<uint64_t>(index)};
}

}  // namespace

absl::StatusOr<ClusterView> ReadView(Session& session) {
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  const std::vector<std::string>& given = settings->cluster.endpoints;
  MaybeView best = absl::CancelledError("");
  std::vector<MaybeView> views = ViewsAt(session, *settings, given);
  KeepBest(views, best);
  if (absl::IsCancelled(best.status())) {
    // A proxy may pass nothing but gRPC. Otherwise this gives the usual error.
    KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
    best = ViewThrough(session, *connection);
  }
  if (!best.ok()) return best;
  if (!health::IsSufficientView(best->health)) {
    std::set<std::string> others;
    for (const health::MemberHealth& member : best->health.members) {
      if (member.id != best->health.local.id && member.votes() && !member.client_urls.empty() &&
          !std::ranges::contains(given, member.client_urls[0]))
        others.insert(member.client_urls[0]);
    }
    std::ranges::move(ViewsAt(session, *settings, {others.begin(), others.end()}), std::back_inserter(views));
    KeepBest(views, best);
    if (best->health.service() == ClusterHealth::Service::kUnknown) AddSelfReports(views, best->health);
  }
  MarkReplicas(views, best->health);
  AddOtherHistories(views, *best);
  WarnOfOtherClusters(views, *best);
  return best;
}

std::string FindHistoryConflict(Session& session, const std::vector<std::string>& endpoints) {
  const absl::StatusOr<const cli::Settings*> settings = session.Configure();
  if (!settings.ok()) return "";
  const std::vector<MaybeView> views = ViewsAt(session, **settings, endpoints);
  for (MaybeView view : views) {
    if (view.ok()) AddOtherHistories(views, *view);
    if (view.ok() && !view->other_histories.empty()) return DescribeHistories(*view);
  }
  return "";
}

std::string DescribeHistories(const ClusterView& view) {
  std::string text =
      fmt::format("history conflict: {} has {}", view.endpoint, identity::Describe(HistoryOf(view.health)));
  for (const ClusterView& other : view.other_histories)
    text += fmt::format(", but {} has {}", other.endpoint, identity::Describe(HistoryOf(other.health)));
  return text;
}

absl::Status RefuseProxy(const ClusterView& view) {
  if (view.health.local.id != MemberId(0)) return absl::OkStatus();
  return cli::ExitWith(cli::kExitError,
                       fmt::format("{} is a gRPC proxy, which hides the members", view.endpoint),
                       "Pass the client URLs of the members in --endpoints.");
}

std::string NotServingReason(const cli::Settings& settings) {
  const absl::StatusOr<http::ClientResponse> response = cli::CallHttp(settings, "GET", "/version");
  return response.ok() && response->status == 503 ? std::string(absl::StripAsciiWhitespace(response->body))
                                                  : "";
}

std::optional<PublicStatus> ReadPublicStatus(const cli::Settings& settings) {
  const auto statuses = CallEach<std::optional<PublicStatus>>(
      settings.cluster.endpoints, [&](const std::string& endpoint) -> std::optional<PublicStatus> {
        const cli::Settings target = OnlyAt(settings, endpoint);
        const absl::StatusOr<Metrics> metrics = ReadMetrics(target);
        const bool lacks_leader = metrics.ok() && metrics->Has("etcd_server_has_leader") &&
                                  metrics->Sum("etcd_server_has_leader") == 0;
        if (const std::string reason = lacks_leader ? "" : NotServingReason(target); !reason.empty())
          return PublicStatus{.code = health::Code::kMemberStarting,
                              .summary = fmt::format("{} is not serving clients yet: {}", endpoint, reason),
                              .advice = "Startup continues automatically once the problem above is fixed."};
        if (!metrics.ok() || !metrics->Has("etcd_server_has_leader")) return std::nullopt;
        if (lacks_leader) {
          const bool has_all = settings.cluster.endpoints.size() >=
                               metrics->LabelsOf("etcd_network_known_peers", "Remote").size();
          return PublicStatus{
              .code = metrics->Sum(R"(kvorum_problem_severity{code="no-leader"})") > 0
                          ? health::Code::kNoLeader
                          : health::Code::kQuorumLost,
              .summary = fmt::format("{} has no leader: the cluster may have lost quorum{}", endpoint,
                                     MissingPeers(*metrics)),
              .advice = (has_all ? ""
                                 : "The other members may still have quorum: pass all members in "
                                   "--endpoints. If no member has a leader: ") +
                        health::AdviceOn(health::ClusterHealth::Service::kUnknown),
              .log = LogEndIn(*metrics),
              .voters =
                  metrics->Sum("etcd_server_is_learner") > 0 ? 0 : metrics->Sum("kvorum_cluster_voters")};
        }
        const auto tolerance = metrics->Has("kvorum_cluster_failure_tolerance")
                                   ? static_cast<int>(metrics->Sum("kvorum_cluster_failure_tolerance"))
                                   : -1;
        PublicStatus public_status{.works = true,
                                   .summary = fmt::format("{} has a leader", endpoint),
                                   .advice = "Log in with --user to see more."};
        if (tolerance < 0) return public_status;
        public_status.failure_tolerance = tolerance;
        public_status.summary +=
            fmt::format(", and reports that the cluster {}", health::DescribeTolerance(tolerance));
        return public_status;
      });
  std::optional<PublicStatus> best;
  for (const std::optional<PublicStatus>& candidate : statuses) {
    if (candidate && (!best || (candidate->works && !best->works))) best = candidate;
  }
  // A quorum that responds here is running, so its members only cannot reach each other.
  const auto leaderless = std::ranges::count_if(
      statuses, [](const auto& one) { return one && one->voters > 0 && one->log.last_index > 0; });
  if (best && best->voters > 0 && 2 * static_cast<double>(leaderless) > best->voters) {
    best->code = health::Code::kNoLeader;
    best->advice = health::AdviceOn(health::ClusterHealth::Service::kNoLeader);
  }
  for (size_t i = 0; best && i < statuses.size(); ++i) {
    const std::string& endpoint = settings.cluster.endpoints[i];
    if (!statuses[i]) {
      best->summary += fmt::format(". {} is unreachable", endpoint);
    } else if (!best->works && statuses[i]->log.last_index > 0) {
      best->summary += ". " + health::DescribeLogEnd(endpoint, statuses[i]->log);
    }
  }
  return best && best->works && !settings.cluster.user.empty() ? std::nullopt : best;
}

}  // namespace kvorum::ctl
