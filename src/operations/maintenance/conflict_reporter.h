#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "node/member/member.h"

namespace kvorum::maintenance {

/// Reports the machines whose history conflicts with this member's, with the facts that an operator needs to
/// choose between the two: in the server log, and through the member's health report in `status`, `doctor`
/// and the metrics. A conflict is reported while the evidence keeps coming.
///
/// A forced start that has removed this member (recovery/forced_start.h) is reported only once this member's
/// quorum has worked beside the forced history. From then on a person decides, also after a restart, and
/// starting members rely on that report. Until then, the member is forced out if it has no leader for several
/// election timeouts. A member that has found no quorum since its start is forced out at once.
class ConflictReporter {
 public:
  /// How the outcome of a meeting with a forced member is kept. The functions run on the executor.
  struct Record {
    std::function<void(MemberId forced, const std::string& url)> on_forced_out = nullptr;  ///< at most once
    std::function<void(uint64_t forced_history)> on_served_beside = nullptr;
    std::vector<uint64_t> served_beside{};  ///< as the previous process has saved them
  };

  /// Borrows the pointers. `calls` and the functions of `record` may be null.
  ConflictReporter(member::Member* member, member::PeerCalls* calls, Executor* executor, Logger* logger,
                   Record record)
      : member_(*member), calls_(calls), executor_(*executor), logger_(*logger), record_(std::move(record)) {}

  /// Thread-safe.
  void Note(member::Conflict conflict);
  /// Call this on the executor, once per election timeout.
  void Tick();

 private:
  /// The other machine's member ID and peer URL. An unknown URL is empty.
  using Key = std::pair<MemberId, std::string>;
  struct Entry {
    std::string evidence{};
    MonotonicTime first_seen{};
    MonotonicTime last_seen{};
    MonotonicTime next_log{};
    std::string their_data = "data that it has not described";
    bool is_fetching = false;
    uint64_t forced_history = 0;  ///< 0 unless the machine was forced from this member's history
  };

  void Add(member::Conflict conflict);
  void Publish();
  void FetchReport(const Key& key, Entry& entry);
  void OnReport(const Key& key, Entry& entry, const health::Report& report);
  void WatchLeader();
  bool HasServedBeside(uint64_t forced_history) const;

  member::Member& member_;
  member::PeerCalls* const calls_;
  Executor& executor_;
  Logger& logger_;
  // Owned by the executor.
  Record record_;
  std::map<Key, Entry> entries_;
  MonotonicTime leader_seen_ = executor_.clock().Now();
};

}  // namespace kvorum::maintenance
