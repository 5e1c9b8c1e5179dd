#pragma once

#include <functional>
#include <map>
#include <string>
#include <utility>

#include "member/member.h"

namespace kvorum::maintenance {

/// Reports the machines whose history conflicts with this member's, with the facts that an operator needs to
/// choose between the two: in the server log, and through the member's health report in `status`, `doctor`
/// and the metrics. A conflict is reported while the evidence keeps coming.
///
/// A forced start that has removed this member (recovery/forced_start.h) is reported only once this member's
/// quorum has worked beside the forced history. From then on a person decides, and starting members rely on
/// that report. Until then, the member is forced out if it has no leader for several election timeouts.
/// A member that has found no quorum since its start is forced out at once.
class ConflictReporter {
 public:
  /// Runs on the executor, at most once.
  using OnForcedOut = std::function<void(MemberId forced, const std::string& url)>;

  /// Borrows the pointers. `calls` and `on_forced_out` may be null.
  ConflictReporter(member::Member* member, member::PeerCalls* calls, Executor* executor, Logger* logger,
                   OnForcedOut on_forced_out)
      : member_(*member),
        calls_(calls),
        executor_(*executor),
        logger_(*logger),
        on_forced_out_(std::move(on_forced_out)) {}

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
    bool is_forced = false;  ///< from this member's history
    bool has_served_beside = false;
  };

  void Add(member::Conflict conflict);
  void Publish();
  void FetchReport(const Key& key, Entry& entry);
  void OnReport(const Key& key, Entry& entry, const health::Report& report);
  void WatchLeader();

  member::Member& member_;
  member::PeerCalls* const calls_;
  Executor& executor_;
  Logger& logger_;
  // Owned by the executor.
  OnForcedOut on_forced_out_;
  std::map<Key, Entry> entries_;
  MonotonicTime leader_seen_ = executor_.clock().Now();
};

}  // namespace kvorum::maintenance
