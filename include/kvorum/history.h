#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "kvorum/client.h"

/// Reads and restores the history of keys since the last compaction. These functions send many requests and
/// block until they are done. Do not call them from a callback of the client.
namespace kvorum {

/// A change to a key. Only Kvorum members record the time and the user. Only administrators see the user, and
/// only if authentication is on.
struct Change {
  Event event;
  std::optional<std::chrono::system_clock::time_point> time;  ///< to the second
  std::string user;
};

/// The last `most` changes to a key, newest first.
absl::StatusOr<std::vector<Change>> HistoryOf(Client& client, const std::string& key, size_t most = 100);

/// The revision of the store at a time. Errors: Unimplemented from members of etcd, and OutOfRange if the
/// member has no record of that time.
absl::StatusOr<int64_t> RevisionAt(Client& client, std::chrono::system_clock::time_point time);

struct RollbackOptions {
  bool dry_run = false;  ///< only reports what would change
  size_t max_ops = 0;    ///< maximum number of changes per transaction; 0: as many as fit into a request
  /// Called for each key that differs, with the current and the earlier value; null for a missing key.
  std::function<void(const KeyValue* now, const KeyValue* then)> on_change;
  /// Called for each key that is skipped because its earlier lease has ended.
  std::function<void(const KeyValue& then)> on_left_out;
  /// RollbackResult::as_of of a dry run, to make only the changes of that run. 0: the current state.
  int64_t as_of = 0;
  /// Called for each key with a live lease that is skipped as a possible lock or election.
  std::function<void(const KeyValue& pair)> on_possible_lock{};
};
struct RollbackResult {
  int64_t changed = 0;                 ///< keys that were changed back, or would be in a dry run
  std::vector<std::string> conflicts;  ///< keys that others changed in the meantime; they were left alone
  int64_t left_out = 0;                ///< keys that were left alone because of a lease
  int64_t as_of = 0;                   ///< the revision that was compared with the earlier one
  int64_t transactions = 0;            ///< with more than one, watchers see the rollback half done
};

/// Gives keys the values and leases that they had at a revision, and deletes keys that did not exist then. A
/// key with a lease may be a lock, or show that a service is alive. Such a key is therefore not deleted or
/// moved to another lease. Released locks and keys whose lease has ended are not recreated. Conditional
/// transactions protect concurrent writes from being overwritten. Errors: OutOfRange if the revision was
/// compacted; ResourceExhausted, before any change, if the rollback is too large.
absl::StatusOr<RollbackResult> Rollback(Client& client, const KeyRange& keys, int64_t revision,
                                        const RollbackOptions& options = {});

}  // namespace kvorum
