#include "maintenance/conflict_reporter.h"

#include <vector>

#include "fmt/format.h"
#include "health/summary.h"
#include "member/observation.h"

namespace kvorum::maintenance {
namespace {

constexpr size_t kMaxConflicts = 8;
constexpr std::chrono::minutes kLogInterval(1);
// In election timeouts.
constexpr int kMinConflictTimeouts =
    2;  // a late message or a lagging member causes evidence for a shorter time
constexpr int kConflictExpiryTimeouts = 10;

}  // namespace

void ConflictReporter::Note(member::Conflict conflict) {
  executor_.Post([this, conflict = std::move(conflict)]() mutable { Add(std::move(conflict)); });
}

void ConflictReporter::Add(member::Conflict conflict) {
  if (conflict.url.empty()) {
    const cluster::Member known = member_.cluster().Find(conflict.other).value_or(cluster::Member());
    if (!known.peer_urls.empty()) conflict.url = known.peer_urls.front();
  }
  const Key key(conflict.other, std::move(conflict.url));
  if (entries_.size() >= kMaxConflicts && !entries_.contains(key)) return;
  const MonotonicTime now = executor_.clock().Now();
  Entry& entry = entries_.try_emplace(key, Entry{.first_seen = now}).first->second;
  entry.evidence = std::move(conflict.evidence);
  entry.last_seen = now;
}

void ConflictReporter::Tick() {
  const MonotonicTime now = executor_.clock().Now();
  const std::chrono::nanoseconds timeout = member_.options().election_timeout;
  std::erase_if(entries_, [&](const auto& item) {
    return now > item.second.last_seen + kConflictExpiryTimeouts * timeout;
  });
  std::vector<std::string> reported;
  for (auto& [key, entry] : entries_) {
    FetchDataSummary(key, entry);
    if (entry.last_seen < entry.first_seen + kMinConflictTimeouts * timeout) continue;
    const auto& [id, url] = key;
    const std::string other = url.empty() ? fmt::format("member {:x}", id.value()) : "the member at " + url;
    reported.push_back(fmt::format("history conflict with {}: {}. This side has {}. The other side has {}",
                                   other, entry.evidence, member::DescribeData(member_), entry.their_data));
    if (now < entry.next_log) continue;
    entry.next_log = now + kLogInterval;
    KVORUM_LOG(logger_, kError, "history conflict", {"conflict", reported.back()},
               {"advice", health::kAdviceOnConflict});
  }
  member_.health().SetConflicts(std::move(reported));
}

void ConflictReporter::FetchDataSummary(const Key& key, Entry& entry) {
  if (calls_ == nullptr || key.second.empty() || std::exchange(entry.is_fetching, true)) return;
  const MonotonicTime deadline = executor_.clock().Now() + member_.options().election_timeout;
  calls_->Report({key.second}, deadline, [this, key](absl::StatusOr<health::Report> report) {
    executor_.Post([this, key, report = std::move(report)] {
      const auto found = entries_.find(key);
      if (found == entries_.end()) return;
      found->second.is_fetching = false;
      if (report.ok() && !report->data_summary.empty()) found->second.their_data = report->data_summary;
    });
  });
}

}  // namespace kvorum::maintenance
