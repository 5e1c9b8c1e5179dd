#include "node/health/slow_requests.h"

#include <algorithm>
#include <string>
#include <vector>

#include "fmt/format.h"
#include "node/health/summary.h"

namespace kvorum::health {
namespace {

/// A smaller share of slow requests is only a note.
constexpr double kNotableSlowShare = 0.01;
constexpr double kNotableLargeRequests = 4;
/// A write waits for up to two WAL syncs on each of two members.
constexpr double kSyncsPerWrite = 4;
constexpr double kNotableThreadDelay = 0.02;
constexpr double kNotableThrottledShare = 0.5;

const Vitals& VitalsOf(const MemberHealth& member) {
  static const Vitals* const unknown = new Vitals();
  return member.report && member.report->vitals ? *member.report->vitals : *unknown;
}

/// The worst by `measure` of the members that a write through `member` may wait for: the member itself, the
/// leader, and those of the best quorum.
const MemberHealth& WorstNeeded(const ClusterHealth& health, const MemberHealth& member,
                                double (*measure)(const Vitals&)) {
  const auto measure_of = [measure](const MemberHealth* one) { return measure(VitalsOf(*one)); };
  std::vector<const MemberHealth*> needed;
  for (const MemberHealth& voter : health.members) {
    if (voter.votes() && voter.is_healthy()) needed.push_back(&voter);
  }
  std::ranges::sort(needed, {}, measure_of);
  needed.resize(std::min<size_t>(needed.size(), health.quorum()));
  needed.push_back(&member);
  if (health.leader() != nullptr) needed.push_back(health.leader());
  return *std::ranges::max(needed, {}, measure_of);
}

/// The member whose threads run late enough to explain the slow requests; null if there is none.
const MemberHealth* FindLateMember(const ClusterHealth& health, const MemberHealth& member) {
  const Latency& own = VitalsOf(member).latency;
  if (own.is_starved()) return &member;
  const MemberHealth& latest =
      WorstNeeded(health, member, [](const Vitals& one) { return one.latency.thread_delay; });
  const double delay = VitalsOf(latest).latency.thread_delay;
  return delay >= kNotableThreadDelay && delay * kSyncsPerWrite >= own.mean_slow.total() ? &latest : nullptr;
}

const MemberHealth* FindThrottledMember(const ClusterHealth& health, const MemberHealth& member) {
  const MemberHealth& worst =
      WorstNeeded(health, member, [](const Vitals& one) { return one.latency.throttled_share; });
  return VitalsOf(worst).latency.throttled_share >= kNotableThrottledShare ? &worst : nullptr;
}

/// The member whose disk explains the slow requests; null if none does.
const MemberHealth* FindGuiltyDisk(const ClusterHealth& health, const MemberHealth& member) {
  const Stages& slow = VitalsOf(member).latency.mean_slow;
  const double longest = std::max({slow.admission, slow.wal, slow.replication, slow.apply});
  const MemberHealth& slowest = WorstNeeded(health, member, [](const Vitals& one) { return one.mean_sync; });
  if (VitalsOf(slowest).mean_sync * kSyncsPerWrite >= slow.total()) return &slowest;
  const bool waits_for_commits = slow.apply == longest && VitalsOf(member).mean_commit * 2 >= slow.apply;
  return slow.wal == longest || waits_for_commits ? &member : nullptr;
}

std::string MillisecondsText(double seconds) { return fmt::format("{:.0f} ms", seconds * 1000); }

}  // namespace

std::optional<SlowCause> FindSlowCause(const ClusterHealth& health, const MemberHealth& member) {
  const Latency& latency = VitalsOf(member).latency;
  if (!latency.is_lasting) return std::nullopt;
  const Stages& slow = latency.mean_slow;
  // A lack of CPU makes the disk and the network look slow too.
  if (FindLateMember(health, member) != nullptr) return SlowCause::kCpu;
  if (latency.slow_requests == 0) return std::nullopt;
  if (2 * latency.large_requests * latency.mean_large >= latency.slow_requests * slow.total())
    return SlowCause::kLargeRequests;
  if (FindGuiltyDisk(health, member) != nullptr) return SlowCause::kDisk;
  if (FindThrottledMember(health, member) != nullptr) return SlowCause::kCpu;
  if (health.members.size() > 1 && slow.replication >= std::max(slow.admission, slow.apply))
    return SlowCause::kNetwork;
  return latency.large_requests >= kNotableLargeRequests ? SlowCause::kLargeRequests : SlowCause::kOverload;
}

std::optional<Problem> FindSlowRequests(const ClusterHealth& health, const MemberHealth& member) {
  const std::optional<SlowCause> cause = FindSlowCause(health, member);
  if (!cause) return std::nullopt;
  std::string why;
  std::string remedy;
  switch (*cause) {
    case SlowCause::kCpu: {
      const MemberHealth* const late = FindLateMember(health, member);
      const MemberHealth& guilty = late != nullptr ? *late : *FindThrottledMember(health, member);
      const Latency& latency = VitalsOf(guilty).latency;
      why = fmt::format("too little CPU for {}, whose threads run {} late{}", LabelIn(health, guilty),
                        MillisecondsText(latency.thread_delay),
                        latency.throttled_share > 0
                            ? fmt::format(", and which reaches its CPU limit {:.0f} % of the time",
                                          100 * latency.throttled_share)
                            : "");
      remedy = "Raise that member's CPU limit, or move the programs that compete with the member.";
      break;
    }
    case SlowCause::kDisk:
      why = fmt::format("the disk of {}", LabelIn(health, *FindGuiltyDisk(health, member)));
      remedy = "Use an SSD that no other program writes to.";
      break;
    case SlowCause::kNetwork:
      why = "the network between the members";
      // etcd does not measure its CPU delay.
      if (std::ranges::any_of(health.members, &MemberHealth::runs_etcd))
        why += ", or an etcd member that lacks CPU time";
      remedy = "Check the round-trip time, packet loss and bandwidth between the peer URLs.";
      break;
    case SlowCause::kOverload:
      why = "overload";
      remedy = "Make the heaviest clients send fewer requests, or give the member more CPU.";
      break;
    case SlowCause::kLargeRequests:
      why = "large requests";
      remedy = "Make the client read in pages, or write smaller values.";
      break;
  }
  const Latency& latency = VitalsOf(member).latency;
  const Stages& slow = latency.mean_slow;
  const bool is_notable =
      latency.is_starved() || latency.slow_requests >= kNotableSlowShare * (latency.reads + latency.writes);
  const std::string figures = fmt::format(
      ": recently, {:.0f} took {} on average (admission {}, WAL {}, replication {}, applying {})",
      latency.slow_requests, MillisecondsText(slow.total()), MillisecondsText(slow.admission),
      MillisecondsText(slow.wal), MillisecondsText(slow.replication), MillisecondsText(slow.apply));
  return Problem{.code = Code::kSlowRequests,
                 .severity = is_notable ? Severity::kWarning : Severity::kNote,
                 .member = member.id,
                 .what = fmt::format("requests to {} are slow because of {}{}", LabelIn(health, member), why,
                                     latency.slow_requests > 0 ? figures : ""),
                 .remedy = remedy + " `kvorumctl top` shows the current latency, and the heaviest clients."};
}

}  // namespace kvorum::health
