#include "node/member/observation.h"

#include <utility>

#include "absl/time/time.h"
#include "base/version.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "node/member/errors.h"

namespace kvorum::member {
namespace {

std::map<MemberId, health::Progress> ObserveFollowers(const Member& member, uint64_t term,
                                                      MonotonicTime now) {
  const std::chrono::nanoseconds limit = 2 * member.options().election_timeout;
  std::map<MemberId, health::Progress> followers;
  for (const auto& [id, times] : member.confirmations(term)) {
    if (!times.confirmed_at && now - times.known_since < limit) continue;
    const std::chrono::nanoseconds since_contact = now - times.heard_at.value_or(times.known_since);
    const std::chrono::nanoseconds behind_for = now - times.confirmed_at.value_or(times.known_since);
    followers[MemberId(id.value())] = {.since_contact = since_contact,
                                       .behind_for = behind_for,
                                       .is_heard = since_contact < limit,
                                       .confirms = behind_for < limit};
  }
  return followers;
}

/// The time of the oldest readable revision.
std::optional<WallTime> HistoryFrom(const Member& member, int64_t compact_revision) {
  // Revision 1 is the empty store, and has no time.
  const std::optional<Moment> moment =
      member.history() == nullptr ? std::nullopt
                                  : member.history()->MomentOf(std::max<int64_t>(compact_revision, 2));
  return moment && moment->time != WallTime() ? std::optional(moment->time) : std::nullopt;
}

health::ClusterHealth::Local ObserveLocal(Member& member, MonotonicTime now) {
  const MemberStatus status = member.status();
  const Condition condition = member.condition();
  const backend::Sizes sizes = member.database().sizes();
  const int64_t compact_revision = std::max<int64_t>(member.database().compact_revision(), 0);
  return {.id = member.id(),
          .serves = member.serves(),
          .report = {.leader = status.leader,
                     .term = status.term,
                     .committed_index = status.committed_index,
                     .applied_index = status.applied_index,
                     .database_bytes = sizes.total_bytes,
                     .database_bytes_in_use = sizes.in_use_bytes,
                     .quota_bytes = member.database().quota_bytes(),
                     .started = status.started,
                     .log = condition.log,
                     .stall = condition.stall,
                     .repair = condition.repair,
                     .cluster = member.cluster_id(),
                     .id = member.id(),
                     .profile = member.options().profile,
                     .is_starting = !status.ready,
                     .is_defragmenting = condition.is_defragmenting,
                     .followers = status.is_leader ? ObserveFollowers(member, status.term, now)
                                                   : std::map<MemberId, health::Progress>(),
                     .compact_revision = compact_revision,
                     .history_from = HistoryFrom(member, compact_revision),
                     .digests = condition.digests,
                     .is_hashing = condition.is_hashing,
                     .integrity = condition.integrity,
                     .history = member.history_id()},
          .is_electing = status.is_electing,
          .leading_for = status.is_leader ? std::optional(now - status.elected_at) : std::nullopt};
}

/// A downgrade ends when all members report the target release, so a shadow reports that release once the
/// cluster version has fallen. Earlier, a low release would block the downgrade, or start one under etcd 3.5.
std::string ReleaseToReport(const Member& member) {
  if (!member.is_shadow() || !member.status().ready) return member.options().release;
  const cluster::Downgrade downgrade = member.cluster().downgrade();
  const bool has_fallen = downgrade.enabled && downgrade.target_version == member.cluster().version();
  return has_fallen ? downgrade.target_version : member.options().release;
}

}  // namespace

health::ClusterHealth Observe(Member& member, const PeerTransport* transport, const Clock& clock) {
  const MonotonicTime now = clock.Now();
  const cluster::Cluster& cluster = member.cluster();
  health::ClusterHealth health;
  health.local = ObserveLocal(member, now);
  member.notices().AddTo(health.local);
  health.version = cluster.version();
  health.settings = health.local.report.settings = cluster.settings();
  health.local.report.profile.quota_bytes = std::max(member.options().quota_bytes, settings::kUnlimited);
  health.local.report.clock = clock.WallNow();
  health.downgrade = cluster.downgrade();
  health.abilities_in_use = cluster.abilities_in_use();
  for (const apply::Alarm& alarm : member.alarms()) {
    const bool named = alarm.type == apply::AlarmType::kNoSpace || alarm.type == apply::AlarmType::kCorrupt;
    health.alarms.push_back({.member = alarm.member,
                             .name = named ? apply::AlarmName(alarm.type) : "UNKNOWN",
                             .type = static_cast<int32_t>(alarm.type),
                             .is_member_removed = cluster.IsRemoved(alarm.member)});
  }
  for (cluster::Member& entry : cluster.members()) {
    health::MemberHealth& other = health.members.emplace_back(health::MemberHealth{std::move(entry)});
    if (other.id == member.id()) {
      other.connected_for = std::chrono::nanoseconds::max();
      other.answers = true;
      other.versions = VersionsOf(member);
      other.polled_at_index = health.local.report.applied_index;
      other.report = health.local.report;
    } else if (transport != nullptr) {
      if (const auto since = transport->ActiveSince(raft::NodeId(other.id.value())))
        other.connected_for = now - *since;
    }
  }
  return health;
}

PeerVersions VersionsOf(const Member& member) {
  const std::string version = member.cluster().version();
  return {.server = ReleaseToReport(member),
          .cluster = version.empty() ? "not_decided" : version,
          .kvorum = std::string(kKvorumVersion),
          .member = member.id(),
          .abilities = member.options().abilities};
}

std::string DescribeData(Member& member) {
  std::vector<std::string> names;
  for (cluster::Member& other : member.cluster().members())
    names.push_back(health::MemberHealth{std::move(other)}.label());
  const int64_t revision = member.current_revision();
  const WallTime written =
      member.history() == nullptr ? WallTime() : member.history()->MomentOf(revision).value_or(Moment()).time;
  return fmt::format(
      "{}, members [{}], revision {}, key count {}, last write {}", identity::Describe(member.history_id()),
      fmt::join(names, ", "), revision, member.condition().key_count,
      written == WallTime()
          ? "unknown"
          : absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromChrono(written), absl::UTCTimeZone()));
}

void AskPeer(PeerCalls* calls, const cluster::Member& peer, identity::HistoryId history,
             MonotonicTime deadline, absl::AnyInvocable<void(health::HealthPoller::Answer)> done) {
  using Answer = health::HealthPoller::Answer;
  if (calls == nullptr)
    return done(Answer{.versions = absl::UnavailableError("this process cannot contact the other members")});
  calls->Versions(
      peer.peer_urls, deadline,
      [calls, peer, history = std::move(history), deadline,
       done = std::move(done)](absl::StatusOr<PeerVersions> versions) mutable {
        if (versions.ok() && versions->member != MemberId(0) && versions->member != peer.id) {
          calls->Disconnect(peer.peer_urls);
          versions = absl::UnavailableError(fmt::format(
              "a different member, {:x}, responds at this member's peer URL", versions->member.value()));
        }
        if (!versions.ok() || versions->kvorum.empty()) {
          return done({.versions = std::move(versions), .report = NoReportError()});
        }
        calls->Report(
            peer.peer_urls, deadline,
            [calls, id = peer.id, urls = peer.peer_urls, history = std::move(history),
             versions = std::move(versions),
             done = std::move(done)](absl::StatusOr<health::Report> report) mutable {
              if (report.ok() && !report->IsOfHistory(history))
                report =
                    absl::FailedPreconditionError("a member of another history responds at this peer URL");
              // Reports have their own connections, which may lead elsewhere.
              if (report.ok() && report->id != MemberId(0) && report->id != id)
                report = absl::FailedPreconditionError("a different member responds at this peer URL");
              if (absl::IsFailedPrecondition(report.status())) {
                calls->Disconnect(urls);
                versions = report.status();
              }
              done({.versions = std::move(versions), .report = std::move(report)});
            });
      });
}

}  // namespace kvorum::member
