#pragma once

#include <string_view>

#include "health/cluster_health.h"
#include "proto/console.pb.h"

namespace kvorum::health {

/// Where members ask each other for a kvorumpb.MemberReport, on their peer URLs. The query `since=N` asks for
/// the measurements after that Unix second.
inline constexpr std::string_view kReportPath = "/kvorum/report";

/// Without measurements.
kvorumpb::MemberReport EncodeReport(const MemberHealth& member);
Report DecodeReport(const kvorumpb::MemberReport& encoded);
kvorumpb::Profile EncodeProfile(const Profile& profile);
Profile DecodeProfile(const kvorumpb::Profile& encoded);

}  // namespace kvorum::health
