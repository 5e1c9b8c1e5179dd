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

const Vitals& VitalsOf(const MemberHealth& member) {
  static const Vitals* const unknown = new Vitals();
  return member.report && member.report->vitals ? *member.report->vitals : *unknown;
}

/// The slowest of the disks that a write through `member` may wait for: the member's own, the leader's, and
/// those of the fastest quorum.
const MemberHealth& SlowestNeededDisk(const ClusterHealth& health, const MemberHealth& member) {
  const auto sync_of = [](const MemberHealth* one) { return VitalsOf(*one).mean_sync; };
  std::vector<const MemberHealth*> needed;
  for (const MemberHealth& voter : health.members) {
    if (voter.votes() && voter.is_healthy()) needed.push_back(&voter);
  }
  std::ranges::sort(needed, {}, sync_of);
  needed.resize(std::min<size_t>(needed.size(), health.quorum()));
  needed.push_back(&member);
  if (health.leader() != nullptr) needed.push_back(health.leader());
  return *std::ranges::max(needed, {}, sync_of);
}

/// The member whose disk explains the slow requests; null if none does.
const MemberHealth* FindGuiltyDisk(const ClusterHealth& health, const MemberHealth& member) {
  const Stages& slow = VitalsOf(member).latency.mean_slow;
  const double longest = std::max({slow.admission, slow.wal, slow.replication, slow.apply});
  const MemberHealth& slowest = SlowestNeededDisk(health, member);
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
  if (2 * latency.large_requests * latency.mean_large >= latency.slow_requests * slow.total())
    return SlowCause::kLargeRequests;
  if (FindGuiltyDisk(health, member) != nullptr) return SlowCause::kDisk;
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
    case SlowCause::kDisk:
      why = fmt::format("the disk of {}", LabelIn(health, *FindGuiltyDisk(health, member)));
      remedy = "Use an SSD that no other program writes to.";
      break;
    case SlowCause::kNetwork:
      why = "the network between the members";
      remedy =
          "Check the round-trip time, packet loss and bandwidth between the peer URLs, and that the other "
          "members have CPU to spare.";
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
  const bool is_notable = latency.slow_requests >= kNotableSlowShare * (latency.reads + latency.writes);
  return Problem{
      .code = Code::kSlowRequests,
      .severity = is_notable ? Severity::kWarning : Severity::kNote,
      .member = member.id,
      .what = fmt::format(
          "requests to {} are slow because of {}: {:.0f} recent ones took {} on average (admission "
          "{}, WAL {}, replication {}, applying {})",
          LabelIn(health, member), why, latency.slow_requests, MillisecondsText(slow.total()),
          MillisecondsText(slow.admission), MillisecondsText(slow.wal), MillisecondsText(slow.replication),
          MillisecondsText(slow.apply)),
      .remedy = remedy + " `kvorumctl top` shows the current latency, and the heaviest clients."};
}

}  // namespace kvorum::health
