#include "health/report_format.h"

#include <algorithm>
#include <chrono>

#include "base/utf8.h"

namespace kvorum::health {
namespace {

using std::chrono::milliseconds;

int64_t UnixSeconds(WallTime time) {
  return std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count();
}

WallTime TimeOf(int64_t unix_seconds) {
  constexpr int64_t kLastSecond = INT64_MAX / 1'000'000'000;  // that nanoseconds can count
  return WallTime(std::chrono::seconds(std::clamp<int64_t>(unix_seconds, 0, kLastSecond)));
}

uint32_t Milliseconds(std::chrono::nanoseconds time) {
  return static_cast<uint32_t>(std::min<int64_t>(time / milliseconds(1), UINT32_MAX));
}

void Encode(const Stall& stall, kvorumpb::Stall& encoded) {
  encoded.set_part(static_cast<uint32_t>(stall.part));
  encoded.set_degree(static_cast<uint32_t>(stall.degree));
  encoded.set_milliseconds(Milliseconds(stall.time));
  encoded.set_longest_milliseconds(Milliseconds(stall.longest_of_late));
  encoded.set_why(std::string(stall.Why()));
}

Stall Decode(const kvorumpb::Stall& encoded) {
  return {
      .part = static_cast<Stall::Part>(std::min(encoded.part(), static_cast<uint32_t>(Stall::Part::kRaft))),
      .degree =
          static_cast<Stall::Degree>(std::min(encoded.degree(), static_cast<uint32_t>(Stall::Degree::kHung))),
      .time = milliseconds(encoded.milliseconds()),
      .longest_of_late = milliseconds(encoded.longest_milliseconds())};
}

}  // namespace

kvorumpb::Profile EncodeProfile(const Profile& profile) {
  kvorumpb::Profile encoded;
  for (const std::string& url : profile.peer_urls) encoded.add_peer_urls(ToUtf8(url));
  encoded.set_zone(profile.zone);
  encoded.set_leader_priority(profile.leader_priority);
  encoded.set_is_replica(profile.is_replica);
  encoded.set_voters(profile.voters);
  encoded.set_maintains_space(profile.maintains_space);
  return encoded;
}

Profile DecodeProfile(const kvorumpb::Profile& encoded) {
  return {.peer_urls = {encoded.peer_urls().begin(), encoded.peer_urls().end()},
          .zone = encoded.zone(),
          .leader_priority = encoded.leader_priority(),
          .is_replica = encoded.is_replica(),
          .voters = encoded.voters(),
          .maintains_space = encoded.maintains_space()};
}

kvorumpb::MemberReport EncodeReport(const MemberHealth& member) {
  kvorumpb::MemberReport encoded;
  encoded.set_id(member.id.value());
  encoded.set_answers(member.answers);
  if (!member.report) {
    encoded.set_error(member.error);
    return encoded;
  }
  const Report& report = *member.report;
  if (member.versions) encoded.set_version(member.versions->kvorum);
  encoded.set_leader(report.leader.value());
  encoded.set_term(report.term);
  encoded.set_committed_index(report.committed_index);
  encoded.set_applied_index(report.applied_index);
  encoded.set_database_bytes(report.database_bytes);
  encoded.set_database_bytes_in_use(report.database_bytes_in_use);
  encoded.set_quota_bytes(report.quota_bytes);
  encoded.set_started_unix_seconds(UnixSeconds(report.started));
  if (!report.log) return encoded;
  kvorumpb::LogReach& log = *encoded.mutable_log();
  log.set_last_term(report.log->last_term);
  log.set_last_index(report.log->last_index);
  log.set_mark(report.log->mark);
  encoded.set_cluster_id(report.cluster.value());
  log.set_is_waiting(report.log->is_waiting);
  log.set_is_refilling(report.log->is_refilling);
  Encode(report.stall, *encoded.mutable_stall());
  *encoded.mutable_profile() = EncodeProfile(report.profile);
  encoded.set_is_starting(report.is_starting);
  encoded.set_is_defragmenting(report.is_defragmenting);
  for (const std::string& activity : report.activities) encoded.add_activities(ToUtf8(activity));
  if (report.repair.count == 0) return encoded;
  kvorumpb::Repair& repair = *encoded.mutable_repair();
  repair.set_count(report.repair.count);
  repair.set_unix_seconds(UnixSeconds(report.repair.time));
  repair.set_reason(ToUtf8(report.repair.reason));
  return encoded;
}

Report DecodeReport(const kvorumpb::MemberReport& encoded) {
  const kvorumpb::LogReach& log = encoded.log();
  const LogReach reach{.last_term = log.last_term(),
                       .last_index = log.last_index(),
                       .mark = log.mark(),
                       .is_waiting = log.is_waiting(),
                       .is_refilling = log.is_refilling()};
  return {.leader = MemberId(encoded.leader()),
          .term = encoded.term(),
          .committed_index = encoded.committed_index(),
          .applied_index = encoded.applied_index(),
          .database_bytes = encoded.database_bytes(),
          .database_bytes_in_use = encoded.database_bytes_in_use(),
          .quota_bytes = encoded.quota_bytes(),
          .started = TimeOf(encoded.started_unix_seconds()),
          .log = encoded.has_log() ? std::optional(reach) : std::nullopt,
          .stall = Decode(encoded.stall()),
          .repair = {.count = encoded.repair().count(),
                     .time = TimeOf(encoded.repair().unix_seconds()),
                     .reason = encoded.repair().reason()},
          .cluster = ClusterId(encoded.cluster_id()),
          .id = MemberId(encoded.id()),
          .profile = encoded.has_profile() ? DecodeProfile(encoded.profile()) : Profile(),
          .is_starting = encoded.is_starting(),
          .is_defragmenting = encoded.is_defragmenting(),
          .activities = {encoded.activities().begin(), encoded.activities().end()}};
}

}  // namespace kvorum::health
