#include "maintenance/greeter.h"

#include <algorithm>
#include <utility>

#include "maintenance/membership_policy.h"

namespace kvorum::maintenance {
namespace {

using member::Greeting;

/// In election timeouts: between two greetings of a member that is connected, while the cluster has a leader.
constexpr uint64_t kTicksWhileCalm = 30;
constexpr size_t kMaxOpenGreetings = 4 * kMaxMembers;

}  // namespace

Greeter::Greeter(Options options, member::Member* member, member::PeerCalls* calls, Executor* executor,
                 Logger* logger)
    : options_(std::move(options)),
      member_(*member),
      calls_(*calls),
      executor_(*executor),
      logger_(*logger) {}

void Greeter::Start() {
  is_running_ = true;
  LookAround();
}

Greeting Greeter::Own() const {
  Greeting own = options_.own;
  own.id = member_.id();
  own.cluster = member_.cluster_id();
  own.stage = Greeting::Stage::kRunning;
  own.founding_list.clear();
  return own;
}

Greeting Greeter::Answer(const Greeting& other) {
  const cluster::Cluster& cluster = member_.cluster();
  const health::ClusterHealth health = member_.health().Current();
  Greeting own = Own();
  own.members = cluster.members();
  own.leader = health.local.report.leader;
  if (std::ranges::count(own.members, other.id, &cluster::Member::id) != 0)
    own.standing = Greeting::Standing::kMember;
  if (cluster.IsRemoved(other.id))
    own.standing =
        cluster.IsReplaced(other.id) ? Greeting::Standing::kReplaced : Greeting::Standing::kRemoved;
  if (const std::string why = WhyManual(health); !why.empty()) own.objection = "it is " + why;
  if (health.is_paused) own.objection = "it is paused";
  if (own.members.size() >= kMaxMembers) own.objection = "it has as many members as it can have";
  if (other.cluster == own.cluster) executor_.Post([this, other] { OnHint(other); });
  return own;
}

void Greeter::OnHint(const Greeting& other) {
  if (other.incarnation == options_.own.incarnation) return;
  bool is_news = other.stage == Greeting::Stage::kEmpty && member_.status().is_leader;
  if (other.stage == Greeting::Stage::kRunning) {
    const health::ClusterHealth health = member_.health().Current();
    const health::MemberHealth* const known = health.Find(other.id);
    // Not an answer to each greeting, or two members would never stop.
    is_news = (known == nullptr || known->profile().peer_urls != other.profile.peer_urls) &&
              hinted_.insert(other.id).second;
  }
  if (is_news) Greet(other.profile.peer_urls.front());
}

void Greeter::LookAround() {
  hinted_.clear();
  const health::ClusterHealth health = member_.health().Current();
  const bool greets_all = ticks_++ % kTicksWhileCalm == 0 || health.local.report.leader == MemberId(0);
  // An empty machine must hear of the cluster before it founds one (bootstrap/founding.h).
  const auto is_there = [&health](MemberId id) {
    const health::MemberHealth* const one = health.Find(id);
    return one != nullptr && one->answers && one->connected_for;
  };
  std::map<std::string, Found> listed;
  for (const std::string& url : options_.addresses()) {
    if (!is_there((listed[url] = listed_[url]).id) || greets_all) Greet(url);
  }
  listed_ = std::move(listed);
  for (const std::string& url : std::exchange(rumours_, {})) Greet(url);
  for (const health::MemberHealth& one : health.members) {
    const bool is_missed = !is_there(one.id) || ticks_ == 1 ||
                           (one.id == member_.id() && one.peer_urls != one.profile().peer_urls);
    if (is_missed && !one.peer_urls.empty()) Greet(one.peer_urls.front());
  }
}

void Greeter::Greet(const std::string& url) {
  if (!is_running_ || asked_.size() >= kMaxOpenGreetings || !asked_.insert(url).second) return;
  const MonotonicTime deadline = executor_.clock().Now() + 2 * member_.options().election_timeout;
  calls_.Greet(url, Own(), deadline, [this, url](absl::StatusOr<Greeting> answer) {
    executor_.Post([this, url, answer = std::move(answer)] {
      asked_.erase(url);
      if (!is_running_) return;
      NoteListed(url, answer);
      if (answer.ok() && answer->cluster == member_.cluster_id()) OnAnswer(*answer);
    });
  });
}

void Greeter::NoteListed(const std::string& url, const absl::StatusOr<Greeting>& answer) {
  const auto entry = listed_.find(url);
  if (entry == listed_.end()) return;
  const Found before = std::exchange(entry->second, {});
  if (!answer.ok()) return;
  const bool is_foreign =
      answer->stage == Greeting::Stage::kRunning && answer->cluster != member_.cluster_id();
  entry->second = {.id = is_foreign ? MemberId(0) : answer->id, .is_foreign = is_foreign};
  if (is_foreign && !before.is_foreign)
    KVORUM_LOG(logger_, kWarn, "--join names a member of another cluster", {"url", url},
               LogField::Id("remote-cluster-id", answer->cluster.value()));
}

std::string Greeter::Warning() const {
  const auto foreign = std::ranges::find_if(listed_, [](const auto& one) { return one.second.is_foreign; });
  return foreign == listed_.end() ? "" : "--join names " + foreign->first + ", which is in another cluster";
}

void Greeter::OnAnswer(const Greeting& other) {
  if (Own().IsDisplacedBy(other)) {
    KVORUM_LOG(logger_, kError, "another process runs with this member's ID",
               {"peer-urls", other.profile.peer_urls});
    Stop();
    return options_.on_unwanted(false);
  }
  if (other.standing == Greeting::Standing::kRemoved || other.standing == Greeting::Standing::kReplaced) {
    Stop();
    return options_.on_unwanted(true);
  }
  if (other.id == member_.id()) return;
  if (other.stage == Greeting::Stage::kRunning) member_.LearnAddress(other.id, other.profile.peer_urls);
  // The leader may have joined while this member was away.
  const auto leader = std::ranges::find(other.members, other.leader, &cluster::Member::id);
  if (leader != other.members.end() && !leader->peer_urls.empty() && member_.status().leader == MemberId(0))
    rumours_.insert(leader->peer_urls.front());
  if (other.stage != Greeting::Stage::kEmpty || Applicants().size() >= kMaxMembers) return;
  applicants_[other.id] = {.member = other.AsMember(cluster::Role::kLearner),
                           .until = executor_.clock().Now() + member_.options().request_timeout()};
  member_.health().PollSoon();
}

std::vector<cluster::Member> Greeter::Applicants() {
  const cluster::Cluster& cluster = member_.cluster();
  std::erase_if(applicants_, [&](const auto& one) {
    return one.second.until < executor_.clock().Now() || cluster.Find(one.first) ||
           cluster.IsRemoved(one.first);
  });
  std::vector<cluster::Member> members;
  members.reserve(applicants_.size());
  for (const auto& [id, one] : applicants_) members.push_back(one.member);
  return members;
}

}  // namespace kvorum::maintenance
