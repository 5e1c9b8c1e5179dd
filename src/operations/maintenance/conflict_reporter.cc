#include "operations/maintenance/conflict_reporter.h"

#include <algorithm>
#include <vector>

#include "fmt/format.h"
#include "node/health/summary.h"
#include "node/member/observation.h"
#include "node/recovery/forced_start.h"

namespace kvorum::maintenance {
namespace {

constexpr size_t kMaxConflicts = 8;
constexpr std::chrono::minutes kLogInterval(1);
// In election timeouts.
constexpr int kMinConflictTimeouts =
    2;  // a late message or a lagging member causes evidence for a shorter time
constexpr int kConflictExpiryTimeouts = 10;
constexpr int kMaxLeaderlessTimeouts = 5;  // a quorum elects a leader in less time

/// Whether the member has started into a cluster that shows no sign of a working quorum. Such a member must
/// not wait for an election, which would begin a second cluster.
bool HasFoundNoQuorum(member::Member& member) {
  const auto shows_quorum = [](const health::MemberHealth& other) {
    return other.report &&
           ((other.votes() && other.report->leader != MemberId(0)) || !other.report->conflicts.empty());
  };
  return member.status().leader_since == WallTime() &&
         std::ranges::none_of(member.health().Current().members, shows_quorum);
}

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
  if (conflict.evidence.empty()) return void(entries_.erase(key));
  if (entries_.size() >= kMaxConflicts && !entries_.contains(key)) return;
  const MonotonicTime now = executor_.clock().Now();
  const auto [found, is_new] = entries_.try_emplace(key, Entry{.first_seen = now});
  Entry& entry = found->second;
  entry.evidence = std::move(conflict.evidence);
  entry.last_seen = now;
  if (is_new) FetchReport(key, entry);
}

void ConflictReporter::Tick() {
  const MonotonicTime now = executor_.clock().Now();
  const std::chrono::nanoseconds timeout = member_.options().election_timeout;
  std::erase_if(entries_, [&](const auto& item) {
    return now > item.second.last_seen + kConflictExpiryTimeouts * timeout;
  });
  WatchLeader();
  for (auto& [key, entry] : entries_) FetchReport(key, entry);
  Publish();
}

void ConflictReporter::Publish() {
  const MonotonicTime now = executor_.clock().Now();
  const std::chrono::nanoseconds timeout = member_.options().election_timeout;
  const auto is_undecided = [this](const auto& item) {
    return item.second.forced_history != 0 && !HasServedBeside(item.second.forced_history);
  };
  if (std::ranges::any_of(entries_, is_undecided)) return member_.notices().SetConflicts({});
  std::vector<std::string> reported;
  for (auto& [key, entry] : entries_) {
    const bool has_lasted = entry.last_seen >= entry.first_seen + kMinConflictTimeouts * timeout;
    if (!has_lasted && entry.forced_history == 0) continue;
    const auto& [id, url] = key;
    const std::string other = url.empty() ? fmt::format("member {:x}", id.value()) : "the member at " + url;
    reported.push_back(fmt::format("history conflict with {}: {}. This side has {}. The other side has {}",
                                   other, entry.evidence, member::DescribeData(member_), entry.their_data));
    if (now < entry.next_log) continue;
    entry.next_log = now + kLogInterval;
    KVORUM_LOG(logger_, kError, "history conflict", {"conflict", reported.back()},
               {"advice", health::AdviceOnConflict()});
  }
  member_.notices().SetConflicts(std::move(reported));
}

void ConflictReporter::FetchReport(const Key& key, Entry& entry) {
  if (calls_ == nullptr || key.second.empty() || std::exchange(entry.is_fetching, true)) return;
  const MonotonicTime deadline = executor_.clock().Now() + member_.options().election_timeout;
  calls_->Report({key.second}, deadline, [this, key](absl::StatusOr<health::Report> report) {
    executor_.Post([this, key, report = std::move(report)] {
      const auto found = entries_.find(key);
      if (found == entries_.end()) return;
      found->second.is_fetching = false;
      if (report.ok()) OnReport(key, found->second, *report);
    });
  });
}

void ConflictReporter::OnReport(const Key& key, Entry& entry, const health::Report& report) {
  if (!report.data_summary.empty()) entry.their_data = report.data_summary;
  const cluster::Member fellow = member_.cluster().Find(report.id).value_or(cluster::Member());
  const identity::HistoryId history = report.history.value_or(identity::HistoryId());
  const bool is_fellow = report.id != member_.id() && std::ranges::contains(fellow.peer_urls, key.second);
  // The machine has rejoined under a new ID.
  if (is_fellow && key.first != MemberId(0) && key.first != report.id && history == member_.history_id())
    return void(entries_.erase(key));
  const auto is_replaced_there = [&](const cluster::Member& old) {
    return old.id != member_.id() && fellow.id != report.id &&
           std::ranges::contains(old.peer_urls, key.second);
  };
  const bool counts = is_fellow || std::ranges::any_of(member_.cluster().members(), is_replaced_there);
  const bool is_forced = recovery::IsForcedFrom(member_.history_id(), history, report.ancestors);
  entry.forced_history = counts && is_forced ? history.value : 0;
  if (entry.forced_history == 0 || HasServedBeside(history.value)) return;
  WatchLeader();
  const MonotonicTime now = executor_.clock().Now();
  const std::chrono::nanoseconds timeout = member_.options().election_timeout;
  const auto yield = [this, forced = report.id, url = key.second] {
    if (record_.on_forced_out) std::exchange(record_.on_forced_out, nullptr)(forced, url);
  };
  if (now >= leader_seen_ + kMaxLeaderlessTimeouts * timeout) return yield();
  if (HasFoundNoQuorum(member_)) {
    member_.health().Poll(timeout, std::nullopt, [this, yield] {
      if (HasFoundNoQuorum(member_)) yield();
    });
  }
  // A known leader may be gone, but a confirmed read proves that the quorum works now. The next report
  // arrives before the deadline, so a read is pending when an election ends.
  member_.reads().ConfirmAhead(now + 2 * timeout,
                               [this, forced = history.value](const absl::Status& confirmed) {
                                 if (!confirmed.ok()) return;
                                 executor_.Post([this, forced] {
                                   if (HasServedBeside(forced)) return;
                                   record_.served_beside.push_back(forced);
                                   if (record_.on_served_beside) record_.on_served_beside(forced);
                                   Publish();
                                 });
                               });
}

bool ConflictReporter::HasServedBeside(uint64_t forced_history) const {
  return std::ranges::any_of(record_.served_beside,
                             std::bind_front(&recovery::IsSameForcedStart, forced_history));
}

void ConflictReporter::WatchLeader() {
  const member::MemberStatus status = member_.status();
  // A learner keeps following a leader that is gone.
  const bool has_leader =
      status.role == cluster::Role::kVoter
          ? status.leader != MemberId(0)
          : member_.health().Current().service() == health::ClusterHealth::Service::kAvailable;
  if (has_leader) leader_seen_ = executor_.clock().Now();
}

}  // namespace kvorum::maintenance
