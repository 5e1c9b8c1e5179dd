#include "cmd/kvorumctl/older_clients.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <set>
#include <string>

#include "base/log.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "node/health/setting_advice.h"

namespace kvorum::ctl {
namespace {

/// The use of the setting, over all members that report having it.
struct Use {
  std::vector<std::string> members;
  double calls = 0;
  double seconds_since_call = std::numeric_limits<double>::infinity();
  double quiet_seconds = std::numeric_limits<double>::infinity();  ///< all members have run without a call
};

Use UseOf(const health::ClusterHealth& health) {
  Use use;
  for (const health::MemberHealth& member : health.members) {
    if (!member.report || !member.report->vitals) continue;
    const health::Vitals& vitals = *member.report->vitals;
    if (!vitals.serves_older_clients) continue;
    use.members.push_back(member.label());
    use.calls += vitals.older_client_calls;
    use.quiet_seconds = std::min(use.quiet_seconds, vitals.older_clients_idle);
    if (vitals.older_client_calls > 0)
      use.seconds_since_call = std::min(use.seconds_since_call, vitals.older_clients_idle);
  }
  return use;
}

std::string DurationText(double seconds) {
  return FormatDuration(std::chrono::seconds(static_cast<int64_t>(seconds)));
}

/// Members send the addresses only to administrators.
std::string AddressesText(const std::vector<MemberProbe>& probes) {
  std::set<std::string> addresses;
  bool is_denied = false;
  for (const MemberProbe& probe : probes) {
    is_denied = is_denied || absl::IsPermissionDenied(probe.clients.status());
    if (probe.clients.ok())
      addresses.insert(probe.clients->older_clients().begin(), probe.clients->older_clients().end());
  }
  if (!addresses.empty()) return fmt::format("; latest addresses: {}", fmt::join(addresses, ", "));
  return is_denied ? "; only a user with the root role sees the addresses" : "";
}

}  // namespace

std::optional<Problem> ExamineOlderClients(const health::ClusterHealth& health,
                                           const std::vector<MemberProbe>& probes) {
  const Use use = UseOf(health);
  if (use.members.empty()) return std::nullopt;
  const std::string callers =
      use.calls == 0
          ? fmt::format("no client has needed the member list without a login for at least {}",
                        DurationText(use.quiet_seconds))
          : fmt::format("a client last needed the member list without a login {} ago (calls: {:.0f}{})",
                        DurationText(use.seconds_since_call), use.calls, AddressesText(probes));
  return Problem{
      Code::kOlderClients, Severity::kNote, MemberId(0),
      fmt::format("older-clients is on for {}; {}", fmt::join(use.members, ", "), callers),
      fmt::format(
          "Some clients need the list only when they start, and members cannot see who reads the JSON "
          "field \"error\". Once you have upgraded such clients, restart the members with {}.",
          health::SettingFor(health, "older-clients", "false"))};
}

}  // namespace kvorum::ctl
