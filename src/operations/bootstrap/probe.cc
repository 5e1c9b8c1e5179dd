#include "operations/bootstrap/probe.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "operations/bootstrap/answers.h"

namespace kvorum::bootstrap {

std::vector<Heard::Process> Probe(const Options& options, const IdentityRecord& record,
                                  const Addresses& addresses, bool leader_suffices) {
  using member::PeerCalls;
  using Stage = member::Greeting::Stage;
  if (options.calls == nullptr || addresses.empty()) return {};
  std::vector<std::vector<std::string>> targets;
  for (const auto& [id, urls] : addresses) targets.push_back(urls);
  const auto timeout = options.force_new_cluster ? options.ask_timeout : options.election_timeout;
  const auto version_calls = CallEach<member::PeerVersions>(options, targets, &PeerCalls::Versions, timeout);
  const auto list_calls = CallEach<member::PeerMembers>(options, targets, &PeerCalls::Members, timeout);
  const auto suffices = [&](const health::Report& report) {
    return leader_suffices && report.leader == report.id && report.history == record.history;
  };
  const auto reports =
      CallEach<health::Report>(options, targets, &PeerCalls::Report, timeout)->Until(suffices);
  const bool has_leader =
      std::ranges::any_of(reports, [&](const auto& one) { return one.ok() && suffices(*one); });
  const auto lists = list_calls->Until([&](const auto&) { return has_leader; },
                                       [&reports](size_t i) { return reports[i].ok(); });
  const auto versions = version_calls->Until([&](const auto&) { return has_leader; });

  std::vector<Heard::Process> found;
  size_t next = 0;
  for (const auto& [id, urls] : addresses) {
    const size_t i = next++;
    if (!lists[i].ok() && !absl::IsAborted(versions[i].status())) continue;
    const health::Report report = reports[i].value_or(health::Report());
    if (report.log && (report.log->is_waiting || (report.log->is_refilling && id != record.id))) continue;
    member::PeerMembers list = lists[i].value_or(member::PeerMembers{record.cluster, {}});
    found.push_back({{.id = report.id == MemberId(0) ? id : report.id,
                      .cluster = list.cluster_id,
                      .history = report.history.value_or(identity::HistoryId()),
                      .stage = lists[i].ok() ? Stage::kRunning : Stage::kStarting,
                      .profile = {.peer_urls = urls, .zone = ""},
                      .members = std::move(list.members),
                      .leader = report.leader},
                     !report.conflicts.empty(),
                     report.ancestors});
  }
  return found;
}

}  // namespace kvorum::bootstrap
