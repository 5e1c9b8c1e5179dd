#pragma once

#include <string_view>

#include "health/cluster_health.h"
#include "proto/console.pb.h"

namespace kvorum::health {

/// Where members ask each other for a kvorumpb.MemberReport, on their peer URLs. The query `since=N` asks for
/// the measurements after that Unix second.
inline constexpr std::string_view kReportPath = "/kvorum/report";
/// In Unix seconds. Whoever asks for the measurements since then wants none.
inline constexpr int64_t kEndOfTime = int64_t{1} << 60;

/// Without measurements.
kvorumpb::MemberReport EncodeReport(const MemberHealth& member);
Report DecodeReport(const kvorumpb::MemberReport& encoded);
kvorumpb::Profile EncodeProfile(const Profile& profile);
Profile DecodeProfile(const kvorumpb::Profile& encoded);

/// For Console/Members; without measurements and a header.
kvorumpb::MembersResponse EncodeView(const ClusterHealth& health);
/// Of any release. `list` is from the same member.
ClusterHealth DecodeView(const kvorumpb::MembersResponse& view, const etcdserverpb::MemberListResponse& list);

}  // namespace kvorum::health
