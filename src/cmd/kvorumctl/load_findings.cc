#include "cmd/kvorumctl/load_findings.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/manual.h"
#include "cmd/cli/output.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/loads.h"
#include "fmt/format.h"
#include "node/health/slow_requests.h"

namespace kvorum::ctl {
namespace {

constexpr size_t kNamedClients = 3;
constexpr double kNotableDelaysPerSecond = 1;
constexpr std::string_view kAdviceToLogIn =
    "Run the command as a user with the root role to see the clients.";

std::string BytesText(int64_t bytes) { return cli::HumanBytes(static_cast<uint64_t>(bytes)); }

std::string RefusalsText(const kvorumpb::Load& client) {
  return RateText(client.refused_per_second()) + " per second";
}

std::string WeightText(const kvorumpb::Load& client) {
  return fmt::format("{} busy, {} of memory", BusyText(client.busy()), BytesText(client.memory_bytes()));
}

/// "user alice (12 per second, prefix /jobs/), address 10.0.0.7 (3.1 per second)".
std::string ClientList(const std::vector<kvorumpb::Load>& clients,
                       std::string (*amount)(const kvorumpb::Load&)) {
  std::vector<std::string> texts;
  texts.reserve(clients.size());
  for (const kvorumpb::Load& client : clients) {
    texts.push_back(fmt::format("{} ({}{}{})", client.name(), amount(client),
                                client.prefix().empty() ? "" : ", prefix ", client.prefix()));
  }
  return cli::ReadableKey(absl::StrJoin(texts, ", "));
}

/// Names no prefix: a client's prefix comes from the last seconds, but the total from the whole uptime.
std::string WriterList(const std::vector<kvorumpb::Load>& clients) {
  return cli::ReadableKey(absl::StrJoin(clients, ", ", [](std::string* out, const kvorumpb::Load& client) {
    *out += fmt::format("{} ({})", client.name(), BytesText(client.total_written_bytes()));
  }));
}

bool IsDenied(const MemberProbe& probe) { return absl::IsPermissionDenied(probe.clients.status()); }

/// The metric is public, but does not say when the requests were refused.
std::optional<Problem> ExamineRefusalCount(const MemberProbe& probe) {
  const double refused = probe.metrics ? probe.metrics->Sum("kvorum_requests_refused_total") : 0;
  if (refused == 0) return std::nullopt;
  return Problem{
      Code::kOverloaded, Severity::kNote, MemberId(probe.member.id()),
      fmt::format("{} has refused requests because of overload since it started (requests: {:.0f})",
                  NameOf(probe), refused),
      std::string(kAdviceToLogIn)};
}

/// The clients' refusals include those by a quota, which are no sign of overload.
bool MayBeOverloaded(const MemberProbe& probe, const std::vector<Problem>& problems) {
  const auto is_overload = [&](const Problem& problem) {
    return problem.code == Code::kOverloaded && problem.member == MemberId(probe.member.id());
  };
  if (std::ranges::any_of(problems, is_overload)) return true;
  if (probe.metrics && probe.metrics->Sum("kvorum_requests_refused_total") == 0) return false;
  return !health::Contains(problems, Code::kPrefixFull) && !health::Contains(problems, Code::kNoSpaceAlarm);
}

std::optional<Problem> ExamineMember(const MemberProbe& probe, const std::vector<Problem>& problems) {
  if (IsDenied(probe)) return ExamineRefusalCount(probe);
  const Loads loads = MergeLoads({&probe, 1});
  const std::vector<kvorumpb::Load> refused =
      MayBeOverloaded(probe, problems) ? Heaviest(loads.clients, {Measure::kRefused}, kNamedClients)
                                       : std::vector<kvorumpb::Load>();
  const std::vector<kvorumpb::Load> heaviest =
      Heaviest(loads.clients, {Measure::kMemory, Measure::kBusy}, refused.empty() ? 1 : kNamedClients);
  if (!refused.empty()) {
    return Problem{
        Code::kOverloaded, Severity::kWarning, MemberId(probe.member.id()),
        fmt::format(
            "{} is overloaded, and has refused requests in the last {:.0f} s. Refused: {}. Heaviest: {}",
            NameOf(probe), loads.seconds, ClientList(refused, &RefusalsText),
            ClientList(heaviest, &WeightText)),
        "Make the heaviest clients send fewer or smaller requests, or give the member more memory and CPU: "
        "see " +
            InManual("Sizing and overload", "guide/production.md") +
            ". `kvorumctl top` shows the current load."};
  }
  double delays_per_second = 0;
  for (const kvorumpb::Load& client : loads.clients) delays_per_second += client.delayed_per_second();
  const bool are_waiting = probe.metrics && probe.metrics->Sum("kvorum_requests_waiting") > 0;
  if (heaviest.empty() || (delays_per_second < kNotableDelaysPerSecond && !are_waiting)) return std::nullopt;
  return Problem{Code::kOverloaded, Severity::kNote, MemberId(probe.member.id()),
                 fmt::format("{} is busy, so requests wait for their turn. Heaviest: {}", NameOf(probe),
                             ClientList(heaviest, &WeightText)),
                 "No requests are refused, and light clients are served first. `kvorumctl top` shows the "
                 "current load."};
}

std::optional<Problem> ExamineWriters(const std::vector<MemberProbe>& probes) {
  const Loads loads = MergeLoads(probes);
  const std::vector<kvorumpb::Load> writers =
      Heaviest(loads.clients, {Measure::kTotalWritten}, kNamedClients);
  if (writers.empty()) {
    if (std::ranges::none_of(probes, &IsDenied)) return std::nullopt;
    return Problem{Code::kNotChecked, Severity::kNote, MemberId(0),
                   "only administrators can see which clients have written most",
                   std::string(kAdviceToLogIn)};
  }
  return Problem{
      Code::kDatabaseFull, Severity::kNote, MemberId(0),
      fmt::format("these clients have written most since the members started: {}", WriterList(writers)),
      "Check whether these clients store more than they should. The sizes include overwritten and deleted "
      "values." +
          (loads.missing.empty() ? "" : fmt::format(" The list does not include {}.", loads.missing))};
}

std::string RequestSizeText(const kvorumpb::Load& client) {
  const double bytes = client.written_bytes_per_second() + client.sent_bytes_per_second();
  const double requests = client.requests_per_second();
  return fmt::format("{} busy, {} requests per second of {} each", BusyText(client.busy()),
                     RateText(requests),
                     BytesText(static_cast<int64_t>(requests > 0 ? bytes / requests : 0)));
}

void NameClients(const health::ClusterHealth& health, const MemberProbe& probe, Problem& slow) {
  const health::MemberHealth* const member = health.Find(slow.member);
  const auto cause = member == nullptr ? std::nullopt : health::FindSlowCause(health, *member);
  if (cause != health::SlowCause::kLargeRequests && cause != health::SlowCause::kOverload) return;
  if (IsDenied(probe)) slow.remedy += fmt::format(" {}", kAdviceToLogIn);
  const std::vector<kvorumpb::Load> heaviest =
      Heaviest(MergeLoads({&probe, 1}).clients, {Measure::kBusy},
               cause == health::SlowCause::kOverload ? kNamedClients : 1);
  if (!heaviest.empty()) slow.what += ". Heaviest: " + ClientList(heaviest, &RequestSizeText);
}

}  // namespace

void NameSlowClients(const health::ClusterHealth& health, const std::vector<MemberProbe>& probes,
                     std::vector<Problem>& problems) {
  for (Problem& problem : problems) {
    for (const MemberProbe& probe : probes) {
      if (problem.code == Code::kSlowRequests && problem.member == MemberId(probe.member.id()))
        NameClients(health, probe, problem);
    }
  }
}

void ExamineLoads(const std::vector<MemberProbe>& probes, std::vector<Problem>& problems) {
  for (const MemberProbe& probe : probes) {
    std::optional<Problem> detailed = ExamineMember(probe, problems);
    if (!detailed) continue;
    const auto known = std::ranges::find_if(problems, [&](const Problem& problem) {
      return problem.code == Code::kOverloaded && problem.member == detailed->member;
    });
    if (known == problems.end()) {
      problems.push_back(*std::move(detailed));
    } else if (detailed->severity >= known->severity) {
      *known = *std::move(detailed);
    }
  }
  if (health::Contains(problems, Code::kNoSpaceAlarm) || health::Contains(problems, Code::kDatabaseFull)) {
    if (std::optional<Problem> writers = ExamineWriters(probes)) problems.push_back(*std::move(writers));
  }
}

}  // namespace kvorum::ctl
