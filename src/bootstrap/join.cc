#include "bootstrap/join.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/status.h"
#include "base/version.h"
#include "bootstrap/answers.h"
#include "bootstrap/config_check.h"
#include "cluster/version.h"
#include "fmt/format.h"
#include "fmt/ranges.h"

namespace kvorum::bootstrap {
namespace {

using Urls = std::vector<std::string>;

absl::Status Refused(std::string text) { return absl::FailedPreconditionError(std::move(text)); }

/// The peer URLs of every other member of --initial-cluster, sorted.
Urls OtherUrls(const Options& options) {
  Urls urls;
  for (const auto& [name, of_name] : options.initial_cluster) {
    if (name != options.name) urls.insert(urls.end(), of_name.begin(), of_name.end());
  }
  std::sort(urls.begin(), urls.end());
  return urls;
}

/// What the members at `urls` answered, in the order of the URLs.
std::shared_ptr<Answers<member::PeerMembers>> AskMembers(const Options& options, const Urls& urls,
                                                         std::chrono::nanoseconds timeout) {
  auto answers = std::make_shared<Answers<member::PeerMembers>>(urls.size(), options);
  const MonotonicTime deadline = options.wal.clock->Now() + timeout;
  for (size_t i = 0; i < urls.size(); ++i) {
    options.calls->Members(
        {urls[i]}, deadline,
        [take = answers->Taker(i, answers)](absl::StatusOr<member::PeerMembers> answer) mutable {
          // One that is being refilled knows nobody yet.
          if (answer.ok() && answer->members.empty()) answer = absl::NotFoundError("it knows no members");
          take(std::move(answer));
        });
  }
  return answers;
}

absl::StatusOr<member::PeerMembers> FetchCluster(const Options& options) {
  constexpr std::string_view kOuter = "cannot fetch cluster info from peer urls: ";
  const Urls urls = OtherUrls(options);
  std::vector<absl::StatusOr<member::PeerMembers>> answers =
      AskMembers(options, urls, options.fetch_timeout)->OneGood();
  for (size_t i = 0; i < urls.size(); ++i) {
    if (answers[i].ok()) return std::move(answers[i]);
    if (absl::IsUnavailable(answers[i].status()) && answers[i].status().message() == "no answer yet")
      continue;
    KVORUM_LOG(*options.wal.logger, kWarn, "failed to get cluster response", {"address", urls[i]},
               {"error", std::string(answers[i].status().message())});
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
                      existing.id.value(), fmt::join(existing.peer_urls, " "), std::string(why.message())));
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
  return std::any_of(answers.begin(), answers.end(),
                     [](const auto& answer) { return answer.ok() && *answer; });
}

/// Whether this release may stand in the cluster.
absl::Status CheckVersions(const Options& options, const std::vector<cluster::Member>& others) {
  auto versions = std::make_shared<Answers<member::PeerVersions>>(others.size(), options);
  const MonotonicTime deadline = options.wal.clock->Now() + options.fetch_timeout;
  for (size_t i = 0; i < others.size(); ++i) {
    options.calls->Versions(others[i].peer_urls, deadline, versions->Taker(i, versions));
  }
  cluster::Version newest = *cluster::ParseVersion(kClusterVersion);
  const cluster::Version oldest = *cluster::ParseVersion(kMinClusterVersion);
  bool known = false;
  bool asked = false;
  const auto answers = versions->All();
  for (size_t i = 0; i < others.size(); ++i) {
    if (!answers[i].ok()) {
      KVORUM_LOG(*options.wal.logger, kWarn, "failed to get version",
                 LogField::Id("remote-member-id", others[i].id.value()),
                 {"error", std::string(answers[i].status().message())});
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

}  // namespace

absl::StatusOr<Joined> Join(const Options& options) {
  if (options.calls == nullptr) return Refused("there is no way to ask the other members");
  KVORUM_ASSIGN_OR_RETURN(member::PeerMembers cluster, FetchCluster(options));
  Joined joined;
  KVORUM_ASSIGN_OR_RETURN(joined.id, Match(options, cluster));
  joined.cluster_id = cluster.cluster_id;
  joined.members = std::move(cluster.members);
  std::sort(joined.members.begin(), joined.members.end(),
            [](const auto& a, const auto& b) { return a.id < b.id; });

  std::vector<cluster::Member> others = joined.members;
  std::erase_if(others, [&](const cluster::Member& member) { return member.id == joined.id; });
  KVORUM_RETURN_IF_ERROR(CheckVersions(options, others));
  const auto learners =
      std::count_if(joined.members.begin(), joined.members.end(),
                    [](const cluster::Member& member) { return member.role == cluster::Role::kLearner; });
  if (static_cast<size_t>(learners) > options.max_learners) {
    return Refused("membership: too many learner members in cluster");
  }
  return joined;
}

absl::Status CheckNotBootstrapped(const Options& options, MemberId id) {
  if (options.calls == nullptr) return absl::OkStatus();
  const Urls urls = OtherUrls(options);
  for (const absl::StatusOr<member::PeerMembers>& answer :
       AskMembers(options, urls, options.ask_timeout)->All()) {
    if (!answer.ok()) continue;
    for (const cluster::Member& member : answer->members) {
      if (member.id == id && !member.client_urls.empty()) {
        KVORUM_LOG(
            *options.wal.logger, kWarn,
            "this member has run before, but its data directory is empty; if its data is lost, start it "
            "with --initial-cluster-state=existing, and it gets the data from the others",
            {"data-dir", options.data_dir});
        return Refused(fmt::format("member {:x} has already been bootstrapped", id.value()));
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace kvorum::bootstrap
