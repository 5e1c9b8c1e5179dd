#pragma once

#include <string_view>

#include "node/health/cluster_health.h"
#include "proto/console.pb.h"

namespace kvorum::health {

/// The path on the peer URLs that serves a member's kvorumpb.MemberReport. The query `since=N` asks for
/// the measurements after that Unix second.
inline constexpr std::string_view kReportPath = "/kvorum/report";
/// In Unix seconds. Pass this value as `since` to get a report without measurements.
inline constexpr int64_t kEndOfTime = int64_t{1} << 60;

/// The result has no measurements.
kvorumpb::MemberReport EncodeReport(const MemberHealth& member);
Report DecodeReport(const kvorumpb::MemberReport& encoded);
/// Bounds the number and length of Profile::ignored_settings, which travel with every report.
std::vector<std::string> Abridged(std::vector<std::string> ignored_settings);

kvorumpb::Profile EncodeProfile(const Profile& profile);
Profile DecodeProfile(const kvorumpb::Profile& encoded);

/// The response of Console/Members, without measurements and without a header.
kvorumpb::MembersResponse EncodeView(const ClusterHealth& health);
/// Decodes the view of any release. `list` must come from the same member as `view`.
ClusterHealth DecodeView(const kvorumpb::MembersResponse& view, const etcdserverpb::MemberListResponse& list);

}  // namespace kvorum::health
