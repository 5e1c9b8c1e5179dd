#include "operations/bootstrap/etcd_start.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/status.h"
#include "base/version.h"
#include "consensus/replication/errors.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "node/health/etcd_facts.h"
#include "operations/bootstrap/answers.h"
#include "operations/bootstrap/config_check.h"
#include "operations/bootstrap/repair.h"
#include "operations/bootstrap/shadow_directory.h"
#include "store/cluster/version.h"

namespace kvorum::bootstrap {
namespace {

using Urls = std::vector<std::string>;

absl::Status Refused(const std::string& text) { return absl::FailedPreconditionError(text); }

/// The peer URLs of every other member of --initial-cluster, sorted.
Urls OtherUrls(const Options& options) {
  Urls urls;
  for (const auto& [name, of_name] : options.initial_cluster) {
    if (name != options.name) urls.append_range(of_name);
  }
  std::sort(urls.begin(), urls.end());
  return urls;
}

/// What the members at `urls` answered, in the order of the URLs.
std::shared_ptr<Answers<member::PeerMembers>> PollMembers(const Options& options, const Urls& urls,
                                                          std::chrono::nanoseconds timeout) {
  auto answers = std::make_shared<Answers<member::PeerMembers>>(urls.size(), options);
  const MonotonicTime deadline = options.wal.clock->Now() + timeout;
  for (size_t i = 0; i < urls.size(); ++i) {
    options.calls->Members(
        {urls[i]}, deadline,
        [take = answers->Taker(i, answers)](absl::StatusOr<member::PeerMembers> answer) mutable {
          // One that is being refilled knows nobody yet.
          if (answer.ok() && answer->members.empty())
            answer = absl::NotFoundError("the peer returned an empty member list");
          take(std::move(answer));
        });
  }
  return answers;
}

absl::StatusOr<member::PeerMembers> FetchCluster(const Options& options) {
  constexpr std::string_view kOuter = "cannot fetch cluster info from peer urls: ";
  const Urls urls = OtherUrls(options);
  std::vector<absl::StatusOr<member::PeerMembers>> answers =
      PollMembers(options, urls, options.fetch_timeout)->Until([](const auto&) { return true; });
  for (size_t i = 0; i < urls.size(); ++i) {
    if (answers[i].ok()) return std::move(answers[i]);
    if (absl::IsUnavailable(answers[i].status()) && answers[i].status().message() == "no response yet")
      continue;
    KVORUM_LOG(*options.wal.logger, kWarn, "failed to get cluster response", {"address", urls[i]},
               {"error", answers[i].status()});
  }
  if (std::ranges::any_of(answers, [](const auto& answer) { return absl::IsNotFound(answer.status()); }))
    return Refused(fmt::format("{}failed to get raft cluster member(s) from the given URLs", kOuter));
  return Refused(fmt::format("{}could not retrieve cluster information from the given URLs", kOuter));
}

/// As etcd prints a cluster in this error.
std::string ClusterText(const member::PeerMembers& cluster) {
  std::vector<std::string> members;
  for (const cluster::Member& member : cluster.members) {
    members.push_back(fmt::format(
        "&{{ID:{:x} RaftAttributes:{{PeerURLs:[{}] IsLearner:{}}} Attributes:{{Name:{} ClientURLs:[{}]}}}}",
        member.id.value(), fmt::join(member.peer_urls, " "), member.role == cluster::Role::kLearner,
        member.name, fmt::join(member.client_urls, " ")));
  }
  return fmt::format("{{ClusterID:{:x} Members:[{}] RemovedMemberIDs:[]}}", cluster.cluster_id.value(),
                     fmt::join(members, " "));
}

/// The id that the running cluster has for this member.
absl::StatusOr<MemberId> Match(const Options& options, const member::PeerMembers& cluster) {
  const auto bad = [&](std::string_view what) {
    return Refused(fmt::format("error validating peerURLs {}: {}", ClusterText(cluster), what));
  };
  if (cluster.members.size() != options.initial_cluster.size()) return bad("member count is unequal");
  MemberId own;
  for (const cluster::Member& existing : cluster.members) {
    bool found = false;
    absl::Status why;
    for (const auto& [name, urls] : options.initial_cluster) {
      why = SameUrls(options, existing.peer_urls, urls);
      if (!why.ok()) continue;
      found = true;
      if (name == options.name) own = existing.id;
      break;
    }
    if (!found) {
      return bad(
          fmt::format("PeerURLs: no match found for existing member ({:x}, [{}]), last resolver error ({})",
                      existing.id.value(), fmt::join(existing.peer_urls, " "), why));
    }
  }
  if (own == MemberId(0)) {
    return bad(fmt::format("no existing member has the URLs of {}", options.name));
  }
  return own;
}

/// Whether the others are on their way down to an older release. Asking may take a while: they answer only
/// with a quorum, which they may be without until this member runs.
bool IsDowngrading(const Options& options, const std::vector<cluster::Member>& others) {
  auto downgrades = std::make_shared<Answers<bool>>(others.size(), options);
  const MonotonicTime deadline = options.wal.clock->Now() + options.fetch_timeout;
  for (size_t i = 0; i < others.size(); ++i) {
    options.calls->DowngradeEnabled(others[i].peer_urls, deadline, downgrades->Taker(i, downgrades));
  }
  const auto answers = downgrades->All();
  return std::ranges::any_of(answers, [](const auto& answer) { return answer.ok() && *answer; });
}

using VersionAnswers = std::vector<absl::StatusOr<member::PeerVersions>>;

VersionAnswers AskVersions(const Options& options, const std::vector<cluster::Member>& others) {
  auto versions = std::make_shared<Answers<member::PeerVersions>>(others.size(), options);
  const MonotonicTime deadline = options.wal.clock->Now() + options.fetch_timeout;
  for (size_t i = 0; i < others.size(); ++i) {
    options.calls->Versions(others[i].peer_urls, deadline, versions->Taker(i, versions));
  }
  return versions->All();
}

/// Otherwise the default quota would replace etcd's unnoticed when the last etcd member leaves.
absl::Status CheckEtcdQuotaIsKnown(const Options& options, const std::vector<cluster::Member>& others,
                                   const VersionAnswers& versions) {
  std::string why;
  for (size_t i = 0; i < others.size(); ++i) {
    const cluster::Member& other = others[i];
    if (!versions[i].ok() || !versions[i]->kvorum.empty() || !other.votes() || other.client_urls.empty())
      continue;
    auto answer = std::make_shared<Answers<std::string>>(1, options);
    options.calls->EtcdMetrics(other.client_urls, other.id, options.wal.clock->Now() + options.fetch_timeout,
                               answer->Taker(0, answer));
    const absl::StatusOr<std::string> metrics = answer->All().front();
    const std::string error =
        metrics.ok() ? health::ReadEtcdFacts(*metrics).error : std::string(metrics.status().message());
    if (error.empty()) return absl::OkStatus();
    why = fmt::format("{}/metrics: {}", other.client_urls.front(), error);
  }
  if (why.empty()) return absl::OkStatus();
  return Refused(
      fmt::format("etcd's quota could not be read ({}). Set --quota-backend-bytes to the value of the etcd "
                  "members, or to "
                  "2GiB if they have none",
                  why));
}

/// Whether this release may stand in the cluster.
absl::Status CheckVersions(const Options& options, const std::vector<cluster::Member>& others,
                           const VersionAnswers& answers) {
  cluster::Version newest = *cluster::ParseVersion(kClusterVersion);
  const cluster::Version oldest = *cluster::ParseVersion(kMinClusterVersion);
  bool known = false;
  bool asked = false;
  for (size_t i = 0; i < others.size(); ++i) {
    if (!answers[i].ok()) {
      KVORUM_LOG(*options.wal.logger, kWarn, "failed to get version",
                 LogField::Id("remote-member-id", others[i].id.value()), {"error", answers[i].status()});
      continue;
    }
    const std::optional<cluster::Version> version = cluster::ParseVersion(answers[i]->cluster);
    if (!version) {
      KVORUM_LOG(*options.wal.logger, kWarn, "failed to parse cluster version of remote member",
                 LogField::Id("remote-member-id", others[i].id.value()),
                 {"remote-member-cluster-version", answers[i]->cluster});
      continue;
    }
    if (*version > newest && !std::exchange(asked, true) && IsDowngrading(options, others)) {
      ++newest.minor;
    }
    if (*version < oldest || *version > newest) {
      KVORUM_LOG(*options.wal.logger, kWarn, "cluster version of remote member is not compatible",
                 LogField::Id("remote-member-id", others[i].id.value()),
                 {"remote-member-cluster-version", answers[i]->cluster});
      return Refused("incompatible with current running cluster");
    }
    known = true;
  }
  return known ? absl::OkStatus() : Refused("incompatible with current running cluster");
}

absl::StatusOr<Place> AskRunningCluster(const Options& options) {
  if (options.calls == nullptr) return Refused("this process cannot contact the other members");
  KVORUM_ASSIGN_OR_RETURN(member::PeerMembers cluster, FetchCluster(options));
  Place joined;
  KVORUM_ASSIGN_OR_RETURN(joined.id, Match(options, cluster));
  joined.cluster = cluster.cluster_id;
  joined.members = std::move(cluster.members);
  std::sort(joined.members.begin(), joined.members.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });

  std::vector<cluster::Member> others = joined.members;
  std::erase_if(others, [&](const cluster::Member& member) { return member.id == joined.id; });
  const VersionAnswers versions = AskVersions(options, others);
  KVORUM_RETURN_IF_ERROR(CheckVersions(options, others, versions));
  // A member that has served before is resyncing, which must not wait for an operator.
  const bool is_new = std::ranges::find(joined.members, joined.id, &cluster::Member::id)->client_urls.empty();
  if (options.needs_etcd_quota && is_new)
    KVORUM_RETURN_IF_ERROR(CheckEtcdQuotaIsKnown(options, others, versions));
  const auto learners = std::ranges::count_if(
      joined.members, [](const cluster::Member& member) { return member.role == cluster::Role::kLearner; });
  if (static_cast<size_t>(learners) > options.max_learners && !options.is_shadow) {
    return Refused("membership: too many learner members in cluster");
  }
  return joined;
}

/// Returns whether the new cluster is running already, and awaits this member. Members that do not answer in
/// time know nothing. Errors: the member has run before.
absl::StatusOr<bool> IsAwaited(const Options& options, const Place& place) {
  if (options.calls == nullptr) return false;
  const MemberId id = place.id;
  bool is_awaited = false;
  const Urls urls = OtherUrls(options);
  for (const absl::StatusOr<member::PeerMembers>& answer :
       PollMembers(options, urls, options.ask_timeout)->All()) {
    if (!answer.ok()) continue;
    for (const cluster::Member& member : answer->members) {
      is_awaited = is_awaited || (member.id == id && answer->cluster_id == place.cluster);
      if (member.id == id && !member.client_urls.empty()) {
        KVORUM_LOG(*options.wal.logger, kWarn,
                   "this member has run before, but its data directory is empty; if the data is lost, start "
                   "the member with --initial-cluster-state=existing to resync from the other members",
                   {"data-dir", options.data_dir});
        return Refused(fmt::format("member {:x} has already been bootstrapped", id.value()));
      }
    }
  }
  return is_awaited;
}

Place NewCluster(const Options& options, const ClusterMap& cluster) {
  Place place{.id = {}, .cluster = {}, .founds = true};
  std::vector<MemberId> ids;
  for (const auto& [name, urls] : cluster) {
    ids.push_back(cluster::MemberIdOf(urls, options.initial_cluster_token));
    place.members.push_back({.id = ids.back(), .peer_urls = urls, .name = name});
    std::ranges::sort(place.members.back().peer_urls);
    if (name == options.name) place.id = ids.back();
  }
  std::ranges::sort(place.members, {}, &cluster::Member::id);
  place.cluster = cluster::ClusterIdOf(std::move(ids));
  return place;
}

absl::StatusOr<Place> PlaceInNewCluster(const Options& options, Attempt attempt) {
  Place listed = NewCluster(options, options.initial_cluster);
  KVORUM_ASSIGN_OR_RETURN(const bool is_awaited, IsAwaited(options, listed));
  if (attempt == Attempt::kFirst && !is_awaited) {
    if (const std::optional<Plan> wait = AwaitArchivedCluster(options.find_archived))
      return WaitingError(wait->reason + ". " + wait->advice);
  }
  if (!options.discover) return listed;
  KVORUM_ASSIGN_OR_RETURN(const ClusterMap cluster, options.discover(listed.id, attempt));
  if (HasDuplicateUrl(cluster))
    return absl::InvalidArgumentError(
        fmt::format("discovery cluster {} has duplicate url", InitialClusterText(cluster)));
  if (Place place = NewCluster(options, cluster); place.id == listed.id) return place;
  return absl::InvalidArgumentError(
      fmt::format("couldn't find local name \"{}\" with its URLs in the discovery cluster {}", options.name,
                  InitialClusterText(cluster)));
}

}  // namespace

absl::StatusOr<Place> PlaceByFlags(const Options& options) {
  KVORUM_RETURN_IF_ERROR(CheckConfiguration(options));
  if (options.initial_cluster_state == ClusterState::kNew) return PlaceInNewCluster(options, Attempt::kFirst);
  KVORUM_ASSIGN_OR_RETURN(Place place, AskRunningCluster(options));
  const cluster::Member& self = *std::ranges::find(place.members, place.id, &cluster::Member::id);
  if (!HasPublished(self, options.is_shadow)) return place;
  if (options.is_shadow && self.votes() && !self.client_urls.empty()) return VoterAsShadowError();
  return replication::ForgottenError("the member has run before, but its data directory is empty");
}

absl::StatusOr<Place> PlaceAgainByFlags(const Options& options, MemberId id, ClusterId cluster) {
  KVORUM_RETURN_IF_ERROR(CheckConfiguration(options));
  if (options.initial_cluster_state == ClusterState::kExisting) {
    // The place is taken already; the others only help to find the leader sooner.
    Place place{.id = id, .cluster = cluster};
    const absl::StatusOr<Place> told = AskRunningCluster(options);
    if (told.ok() && told->cluster == cluster) place.members = told->members;
    if (!told.ok())
      KVORUM_LOG(*options.wal.logger, kWarn, "failed to reach the cluster to join", {"error", told.status()});
    return place;
  }
  KVORUM_ASSIGN_OR_RETURN(Place place, PlaceInNewCluster(options, Attempt::kAgain));
  if (place.id == id && place.cluster == cluster) return place;
  return Refused(
      fmt::format("the empty WAL in {} belongs to member {:x} of cluster {:x}, but the configuration "
                  "describes member {:x} of cluster {:x}",
                  LayoutOf(options.data_dir, options.wal_dir).wal_dir, id.value(), cluster.value(),
                  place.id.value(), place.cluster.value()));
}

}  // namespace kvorum::bootstrap
