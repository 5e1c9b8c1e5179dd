#include "operations/maintenance/join_handshakes.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "operations/maintenance/membership_policy.h"

namespace kvorum::maintenance {
namespace {

using member::Greeting;

/// Election timeouts between two handshakes with a connected member, while the cluster has a leader.
constexpr uint64_t kIdleHandshakeTicks = 30;
constexpr size_t kMaxOpenHandshakes = 4 * kMaxMembers;

}  // namespace

JoinHandshakes::JoinHandshakes(Options options, member::Member* member, member::PeerCalls* calls,
                               Executor* executor, Logger* logger)
    : options_(std::move(options)),
      member_(*member),
      calls_(*calls),
      executor_(*executor),
      logger_(*logger) {}

void JoinHandshakes::Start() {
  is_running_ = true;
  Tick();
}

Greeting JoinHandshakes::Own() const {
  Greeting own = options_.own;
  own.id = member_.id();
  own.cluster = member_.cluster_id();
  own.stage = Greeting::Stage::kRunning;
  own.history = member_.history_id();
  own.bootstrap_list.clear();
  own.members = member_.cluster().members();
  own.applied_index = raft::Index(member_.applied_index());
  return own;
}

bool JoinHandshakes::NeedsSecret() const {
  return options_.admits_local_programs && (options_.has_root_password || member_.auth().enabled());
}

Greeting JoinHandshakes::Answer(const Greeting& other) {
  const cluster::Cluster& cluster = member_.cluster();
  const health::ClusterHealth health = member_.health().Current();
  Greeting own = Own();
  own.leader = health.local.report.leader;
  if (own.Find(other.id) != nullptr) own.standing = Greeting::Standing::kMember;
  if (cluster.IsRemoved(other.id))
    own.standing =
        cluster.IsReplaced(other.id) ? Greeting::Standing::kReplaced : Greeting::Standing::kRemoved;
  {
    const absl::MutexLock lock(&mutex_);
    if (const auto found = unreachable_.find(other.id); found != unreachable_.end())
      own.objection = found->second.why;
  }
  if (const std::string why = WhyManual(health); !why.empty()) own.objection = "autopilot is " + why;
  if (health.is_paused()) own.objection = "autopilot is paused";
  if (own.members.size() >= kMaxMembers) own.objection = "the cluster has the maximum number of members";
  if (NeedsSecret()) {
    own.objection =
        "a cluster with passwords needs --join-secret-file on all members, or --join-trust-network";
  }
  if (other.cluster == own.cluster) executor_.Post([this, other] { OnHint(other); });
  return own;
}

void JoinHandshakes::OnHint(const Greeting& other) {
  if (other.incarnation == options_.own.incarnation) return;
  if (!identity::Match(other.history, member_.history_id())) return Report(other, member::kOtherHistory);
  bool is_update = other.stage == Greeting::Stage::kEmpty && member_.status().is_leader;
  if (other.stage != Greeting::Stage::kEmpty) {
    const health::ClusterHealth health = member_.health().Current();
    const health::MemberHealth* const known = health.Find(other.id);
    // Follow up at most once per tick, or two members would trigger each other's handshakes forever. A
    // starting member triggers none, and may be waiting for a call at its new address (bootstrap/plan.cc).
    is_update = (known == nullptr || known->profile().peer_urls != other.profile.peer_urls) &&
                (other.stage == Greeting::Stage::kStarting || hinted_.insert(other.id).second);
  }
  if (is_update) Send(other.url(), other.stage == Greeting::Stage::kEmpty ? other.id : MemberId(0));
}

void JoinHandshakes::Tick() {
  hinted_.clear();
  // A call that hangs must not delay the next one, because an empty machine listens only briefly.
  in_flight_.clear();
  {
    const absl::MutexLock lock(&mutex_);
    std::erase_if(unreachable_,
                  [this](const auto& entry) { return entry.second.until < executor_.clock().Now(); });
  }
  const health::ClusterHealth health = member_.health().Current();
  const bool contacts_all = ticks_++ % kIdleHandshakeTicks == 0 || health.local.report.leader == MemberId(0);
  // A machine without data must learn of this cluster before it bootstraps one (bootstrap/formation.cc).
  const auto is_present = [&health](MemberId id) {
    const health::MemberHealth* const member = health.Find(id);
    return member != nullptr && member->answers && member->connected_for;
  };
  std::map<std::string, Responder> listed;
  for (const std::string& url : options_.addresses()) {
    if (!is_present((listed[url] = listed_[url]).id) || contacts_all) Send(url);
  }
  listed_ = std::move(listed);
  for (const std::string& url : std::exchange(next_urls_, {})) Send(url);
  for (const health::MemberHealth& member : health.members) {
    const bool is_missed = !is_present(member.id) || ticks_ == 1 ||
                           (member.id == member_.id() && member.peer_urls != member.profile().peer_urls);
    if (is_missed && !member.peer_urls.empty()) Send(member.peer_urls.front());
  }
}

void JoinHandshakes::Send(const std::string& url, MemberId applicant) {
  if (!is_running_ || in_flight_.size() >= kMaxOpenHandshakes || !in_flight_.insert(url).second) return;
  const MonotonicTime deadline = executor_.clock().Now() + 2 * member_.options().election_timeout;
  calls_.Greet(url, Own(), deadline, [this, url, applicant](absl::StatusOr<Greeting> answer) {
    executor_.Post([this, url, applicant, answer = std::move(answer)] {
      in_flight_.erase(url);
      if (!is_running_) return;
      RecordListed(url, answer);
      if (applicant != MemberId(0)) RecordReachability(url, applicant, answer);
      if (answer.ok() && answer->cluster == member_.cluster_id()) OnAnswer(*answer);
    });
  });
}

void JoinHandshakes::RecordListed(const std::string& url, const absl::StatusOr<Greeting>& answer) {
  const auto entry = listed_.find(url);
  if (entry == listed_.end()) return;
  const Responder before = std::exchange(entry->second, {});
  if (!answer.ok()) return;
  const bool is_foreign =
      answer->stage == Greeting::Stage::kRunning && answer->cluster != member_.cluster_id();
  const bool is_known = !is_foreign && identity::Match(answer->history, member_.history_id());
  entry->second = {.id = is_known ? answer->id : MemberId(0), .is_foreign = is_foreign};
  if (is_foreign && !before.is_foreign)
    KVORUM_LOG(logger_, kWarn, "--join lists a member of another cluster", {"url", url},
               LogField::Id("remote-cluster-id", answer->cluster.value()));
}

void JoinHandshakes::RecordReachability(const std::string& url, MemberId applicant,
                                        const absl::StatusOr<Greeting>& answer) {
  const absl::MutexLock lock(&mutex_);
  const bool is_new = unreachable_.erase(applicant) == 0;
  if ((answer.ok() && answer->id == applicant) || unreachable_.size() >= kMaxMembers) return;
  const std::string error(answer.ok() ? "a different machine responds at that address"
                                      : answer.status().message());
  unreachable_[applicant] = {
      .why = fmt::format("the leader cannot reach {}, which wants to join: {}", url, error),
      .until = executor_.clock().Now() + 2 * member_.options().request_timeout()};
  if (is_new)
    KVORUM_LOG(logger_, kWarn, "cannot reach a machine that wants to join", {"url", url}, {"error", error});
}

std::string JoinHandshakes::Warning() const {
  const absl::MutexLock lock(&mutex_);
  if (!unreachable_.empty()) return unreachable_.begin()->second.why;
  const auto foreign =
      std::ranges::find_if(listed_, [](const auto& entry) { return entry.second.is_foreign; });
  return foreign == listed_.end() ? ""
                                  : "--join lists " + foreign->first + ", which belongs to another cluster";
}

void JoinHandshakes::Report(const Greeting& other, std::string_view evidence) {
  // A machine that has not started serves no client, and may only be waiting to rejoin.
  if (other.stage != Greeting::Stage::kRunning) evidence = "";
  member_.peers().OnConflict({.other = other.id, .url = other.url(), .evidence = std::string(evidence)});
}

void JoinHandshakes::OnClaim(recovery::Claim claim, const Greeting& other, std::string_view evidence) {
  const member::MemberStatus status = member_.status();
  const MemberId backer = claim == recovery::Claim::kSameId ? other.leader : other.id;
  const recovery::Reaction reaction =
      recovery::JudgeClaim(claim, {.is_in_quorum = status.is_in_quorum,
                                   .is_backed_by_leader = !status.is_leader && backer == status.leader});
  if (reaction == recovery::Reaction::kReport) return Report(other, evidence);
  const bool is_removed = reaction == recovery::Reaction::kLeave;
  if (!is_removed) KVORUM_LOG(logger_, kError, evidence, {"peer-urls", other.profile.peer_urls});
  Stop();
  options_.on_displaced(is_removed);
}

void JoinHandshakes::OnAnswer(const Greeting& other) {
  using recovery::Claim;
  Greeting own = Own();
  own.leader = member_.leader();
  if (!own.SharesHistoryWith(other)) return Report(other, member::kOtherHistory);
  if (other.id == own.id) {
    constexpr std::string_view kSameId = "another process is running with this member's ID";
    if (other.incarnation == own.incarnation || other.stage != Greeting::Stage::kRunning) return;
    return own.IsDisplacedBy(other) ? OnClaim(Claim::kSameId, other, kSameId) : Report(other, kSameId);
  }
  if (other.standing >= Greeting::Standing::kReplaced)
    return OnClaim(Claim::kRemoved, other, member::kClaimsRemoval);
  // The only voter knows every member that ever existed, unless its data directory is stale.
  if (other.standing == Greeting::Standing::kUnknown && other.leader == other.id &&
      other.VotesAlone(other.id) && own.Find(own.id) != nullptr)
    return Report(other, "the other member leads alone, and has no record of this member");
  if (other.standing == Greeting::Standing::kMember && member_.status().ready && own.VotesAlone(own.id) &&
      own.Find(other.id) == nullptr && !member_.cluster().IsRemoved(other.id))
    return Report(other, "this member is the only voter, and has no record of the other member");
  if (other.stage == Greeting::Stage::kRunning) member_.LearnAddress(other.id, other.profile.peer_urls);
  // The leader may have joined while this member was away.
  const cluster::Member* const leader = other.Find(other.leader);
  if (leader != nullptr && !leader->peer_urls.empty() && member_.status().leader == MemberId(0))
    next_urls_.insert(leader->peer_urls.front());
  if (other.stage != Greeting::Stage::kEmpty || NeedsSecret() || Applicants().size() >= kMaxMembers) return;
  applicants_[other.id] = {.member = other.AsMember(cluster::Role::kLearner),
                           .until = executor_.clock().Now() + member_.options().request_timeout()};
  member_.health().PollSoon();
}

std::vector<cluster::Member> JoinHandshakes::Applicants() {
  const cluster::Cluster& cluster = member_.cluster();
  std::erase_if(applicants_, [&](const auto& entry) {
    return entry.second.until < executor_.clock().Now() || cluster.Find(entry.first) ||
           cluster.IsRemoved(entry.first);
  });
  std::vector<cluster::Member> members;
  members.reserve(applicants_.size());
  for (const auto& [id, peer] : applicants_) members.push_back(peer.member);
  return members;
}

}  // namespace kvorum::maintenance
