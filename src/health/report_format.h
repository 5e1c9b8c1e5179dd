#pragma once

#include <algorithm>
#include <chrono>
#include <string_view>

#include "health/cluster_health.h"
#include "proto/console.pb.h"

namespace kvorum::health {

/// Where members ask each other for a kvorumpb.MemberReport, on their peer URLs. The query `since=N` asks for
/// the measurements after that Unix second.
inline constexpr std::string_view kReportPath = "/kvorum/report";

/// Without measurements.
inline kvorumpb::MemberReport EncodeReport(const MemberHealth& member) {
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
  encoded.set_started_unix_seconds(
      std::chrono::floor<std::chrono::seconds>(report.started.time_since_epoch()).count());
  encoded.set_disk_stalled(report.disk_stalled);
  return encoded;
}

inline Report DecodeReport(const kvorumpb::MemberReport& encoded) {
  constexpr int64_t kLastSecond = INT64_MAX / 1'000'000'000;  // that nanoseconds can count
  const std::chrono::seconds started(std::clamp<int64_t>(encoded.started_unix_seconds(), 0, kLastSecond));
  return {.leader = MemberId(encoded.leader()),
          .term = encoded.term(),
          .committed_index = encoded.committed_index(),
          .applied_index = encoded.applied_index(),
          .database_bytes = encoded.database_bytes(),
          .database_bytes_in_use = encoded.database_bytes_in_use(),
          .quota_bytes = encoded.quota_bytes(),
          .started = WallTime(started),
          .disk_stalled = encoded.disk_stalled()};
}

}  // namespace kvorum::health
