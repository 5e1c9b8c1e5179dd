#include "cmd/kvorum/adopt_quorum.h"

#include <algorithm>

#include "base/await_status.h"
#include "base/config/join.h"
#include "base/status.h"
#include "cmd/kvorum/name_service.h"
#include "fmt/ranges.h"
#include "net/http/io/system_loop.h"
#include "node/health/cluster_health.h"
#include "node/peer/calls.h"
#include "server/member_tls.h"

namespace kvorum::cmd {
namespace {

constexpr std::chrono::seconds kProbeTimeout(10);

/// Blocking requests to the members of a cluster.
class MemberProbe {
 public:
  explicit MemberProbe(const server::ProcessTls& tls)
      : peer_client_(&loop_, {.tls = tls.peers.client}),
        health_client_(&loop_,
                       {.tls = tls.clients.client != nullptr ? tls.clients.client : tls.peers.client}),
        calls_(peer::NewCalls(&peer_client_, &NullLogger())) {}
  MemberProbe(const MemberProbe&) = delete;
  MemberProbe& operator=(const MemberProbe&) = delete;
  ~MemberProbe() {
    peer_client_.Stop();
    health_client_.Stop();
    loop_.Stop();
  }

  absl::StatusOr<member::PeerMembers> Members(const std::vector<std::string>& peer_urls) {
    member::PeerMembers found;
    KVORUM_RETURN_IF_ERROR(AwaitStatus([&](auto done) {
      calls_->Members(peer_urls, Deadline(), [&found, done](absl::StatusOr<member::PeerMembers> answer) {
        if (answer.ok()) found = *answer;
        done(answer.status());
      });
    }));
    return found;
  }

  /// Empty if the voter responds at its peer URL, and does not report that it is unhealthy. The client URL
  /// may be closed to this machine, so its silence proves nothing.
  std::string FindFault(const cluster::Member& voter, ClusterId cluster_id) {
    const absl::StatusOr<member::PeerMembers> answer = Members(voter.peer_urls);
    if (!answer.ok()) return fmt::format("is unreachable ({})", answer.status());
    if (answer->cluster_id != cluster_id) return "belongs to another cluster";
    if (voter.client_urls.empty()) return "has not started";
    const auto is_unhealthy = [this](const std::string& url) { return ReportsUnhealthy(url); };
    return std::ranges::any_of(voter.client_urls, is_unhealthy) ? "reports that it is unhealthy" : "";
  }

 private:
  static MonotonicTime Deadline() { return SystemClock().Now() + kProbeTimeout; }

  bool ReportsUnhealthy(const std::string& client_url) {
    bool is_unhealthy = false;
    const absl::Status answered = AwaitStatus([&](auto done) {
      health_client_.Call({.url = client_url, .headers = {}, .body = "", .below = "/health?exclude=NOSPACE"},
                          Deadline(), [&is_unhealthy, done](absl::StatusOr<http::ClientResponse> response) {
                            is_unhealthy = response.ok() && response->status == 503;
                            done(response.status());
                          });
    });
    return answered.ok() && is_unhealthy;
  }

  http::SystemLoop loop_{"adopt"};
  http::Client peer_client_;
  http::Client health_client_;
  const std::unique_ptr<member::PeerCalls> calls_;
};

/// The advertised URLs come first, because the certificate covers those.
std::vector<std::string> OwnPeerUrls(const config::Config& config) {
  std::vector<std::string> urls;
  if (config.peer_urls_given) urls = config::Texts(config.initial_advertise_peer_urls);
  for (const config::Url& url : config.listen_peer_urls)
    urls.push_back((!url.IsSocket() && config::IsWildcard(url) ? config::At(url, "127.0.0.1") : url).Text());
  return urls;
}

/// Null unless the settings identify exactly one member.
const cluster::Member* FindSelf(const std::vector<cluster::Member>& members, const config::Config& config) {
  const std::vector<std::string> urls = config::Texts(config.initial_advertise_peer_urls);
  const auto has_url = [&urls](const cluster::Member& member) {
    return std::ranges::find_first_of(member.peer_urls, urls) != member.peer_urls.end();
  };
  if (std::ranges::count_if(members, has_url) == 1) return &*std::ranges::find_if(members, has_url);
  if (std::ranges::count(members, config.name, &cluster::Member::name) != 1) return nullptr;
  return &*std::ranges::find(members, config.name, &cluster::Member::name);
}

absl::Status UnknownQuorumError(std::string_view why) {
  return absl::FailedPreconditionError(
      fmt::format("cannot tell whether the cluster keeps its quorum while this member restarts: {}", why));
}

}  // namespace

absl::Status CheckQuorumSurvivesRestart(const config::Config& config) {
  KVORUM_RETURN_IF_ERROR(UseNameServer(config.dns_server).status());
  std::vector<absl::Status> errors;
  const server::ProcessTls tls = server::CheckProcessTls(config, /*is_proxy=*/false, &NullLogger(), errors);
  if (!errors.empty()) return UnknownQuorumError(std::string(errors.front().message()));
  MemberProbe probe(tls);
  const absl::StatusOr<member::PeerMembers> own = probe.Members(OwnPeerUrls(config));
  if (!own.ok()) return UnknownQuorumError(std::string(own.status().message()));
  const auto voters = static_cast<size_t>(std::ranges::count_if(own->members, &cluster::Member::votes));
  if (voters <= 1) return absl::OkStatus();
  const cluster::Member* const self = FindSelf(own->members, config);
  if (self == nullptr) return UnknownQuorumError("no member has this service's peer URL or name");
  if (!self->votes()) return absl::OkStatus();

  std::vector<std::string> faults;
  for (const cluster::Member& voter : own->members) {
    if (!voter.votes() || voter.id == self->id) continue;
    const std::string fault = probe.FindFault(voter, own->cluster_id);
    if (!fault.empty())
      faults.push_back(
          fmt::format("{} {}", voter.name.empty() ? cluster::IdText(voter.id.value()) : voter.name, fault));
  }
  const size_t quorum = health::ClusterHealth::Majority(voters);
  if (voters - 1 - faults.size() >= quorum) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format(
      "the cluster would have no quorum while this member restarts: it needs {} of its {} voters{}{}", quorum,
      voters, faults.empty() ? "" : ", and ", fmt::join(faults, ", and ")));
}

}  // namespace kvorum::cmd
