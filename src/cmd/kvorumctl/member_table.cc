#include "cmd/kvorumctl/member_table.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "cmd/cli/output.h"
#include "cmd/kvorumctl/session.h"
#include "fmt/format.h"
#include "node/health/summary.h"

namespace kvorum::ctl {
namespace {

using health::MemberState;

/// The table shows these states as "unhealthy". The lines below the table give the exact state.
bool IsUnhealthy(MemberState state) {
  switch (state) {
    case MemberState::kLagging:
    case MemberState::kPartitioned:
    case MemberState::kStalled:
    case MemberState::kCorrupt:
    case MemberState::kResyncing:
      return true;
    case MemberState::kHealthy:
    case MemberState::kCatchingUp:
    case MemberState::kWaiting:
    case MemberState::kUnreachable:
      break;
  }
  return false;
}

std::string SizeCell(std::optional<int64_t> bytes) {
  return bytes ? cli::HumanBytes(static_cast<uint64_t>(*bytes)) : "";
}

}  // namespace

std::string MemberTable(const health::ClusterHealth& health) {
  Rows rows;
  for (const health::MemberHealth& member : health.members) {
    const MemberState state = health::StateOf(health, member);
    const std::optional<health::Report>& report = member.report;
    rows.push_back(
        {member.name, fmt::format("{:x}", member.id.value()), std::string(health::RoleOf(health, member)),
         member.profile().zone, std::string(IsUnhealthy(state) ? "unhealthy" : health::Describe(state)),
         health.MayStop(member) ? "yes" : "no", health::ReleaseName(member),
         report ? SizeCell(report->database_bytes) : "", report ? SizeCell(report->disks.free_bytes) : ""});
  }
  std::ranges::sort(rows);
  return Table({"name", "id", "role", "zone", "state", "may stop", "release", "database", "free disk"},
               std::move(rows));
}

}  // namespace kvorum::ctl
