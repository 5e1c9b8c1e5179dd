#pragma once

#include <map>
#include <string>
#include <utility>

#include "member/member.h"

namespace kvorum::maintenance {

/// Reports the machines whose history conflicts with this member's, with the facts that an operator needs to
/// choose between the two: in the server log, and through the member's health report in `status`, `doctor`
/// and the metrics. A conflict is reported while the evidence keeps coming.
class ConflictReporter {
 public:
  /// Borrows the pointers. `calls` may be null.
  ConflictReporter(member::Member* member, member::PeerCalls* calls, Executor* executor, Logger* logger)
      : member_(*member), calls_(calls), executor_(*executor), logger_(*logger) {}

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
  };

  void Add(member::Conflict conflict);
  void FetchDataSummary(const Key& key, Entry& entry);

  member::Member& member_;
  member::PeerCalls* const calls_;
  Executor& executor_;
  Logger& logger_;
  std::map<Key, Entry> entries_;  // owned by the executor
};

}  // namespace kvorum::maintenance
