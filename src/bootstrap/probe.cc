#include "bootstrap/probe.h"

#include <memory>
#include <utility>

#include "bootstrap/answers.h"

namespace kvorum::bootstrap {
namespace {

template <typename T, typename Call>
std::shared_ptr<Answers<T>> AskEach(const Options& options, const Addresses& addresses, Call call) {
  auto answers = std::make_shared<Answers<T>>(addresses.size(), options);
  const MonotonicTime deadline = options.wal.clock->Now() + options.ask_timeout;
  size_t i = 0;
  for (const auto& [id, urls] : addresses)
    (options.calls->*call)(urls, deadline, answers->Taker(i++, answers));
  return answers;
}

}  // namespace

std::vector<member::Greeting> Probe(const Options& options, const Record& record,
                                    const Addresses& addresses) {
  using member::PeerCalls;
  using Stage = member::Greeting::Stage;
  if (options.calls == nullptr || addresses.empty()) return {};
  const auto asked_versions = AskEach<member::PeerVersions>(options, addresses, &PeerCalls::Versions);
  const auto asked_lists = AskEach<member::PeerMembers>(options, addresses, &PeerCalls::Members);
  const auto reports = AskEach<health::Report>(options, addresses, &PeerCalls::Report)->All();
  const auto versions = asked_versions->All();
  const auto lists = asked_lists->All();

  std::vector<member::Greeting> found;
  size_t next = 0;
  for (const auto& [id, urls] : addresses) {
    const size_t i = next++;
    if (!lists[i].ok() && !absl::IsAborted(versions[i].status())) continue;
    const health::Report report = reports[i].value_or(health::Report());
    if (report.log && (report.log->is_waiting || (report.log->is_refilling && id != record.id))) continue;
    member::PeerMembers list = lists[i].value_or(member::PeerMembers{record.cluster, {}});
    found.push_back({.id = report.id == MemberId(0) ? id : report.id,
                     .cluster = list.cluster_id,
                     .history = report.history.value_or(identity::HistoryId()),
                     .stage = lists[i].ok() ? Stage::kRunning : Stage::kStarting,
                     .profile = {.peer_urls = urls, .zone = ""},
                     .members = std::move(list.members),
                     .leader = report.leader});
  }
  return found;
}

}  // namespace kvorum::bootstrap
