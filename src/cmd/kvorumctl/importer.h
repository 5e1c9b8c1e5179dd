#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cmd/cli/pair_text.h"
#include "cmd/kvorumctl/session.h"

namespace kvorum::ctl {

/// Writes the pairs that are not there yet, many in one transaction, and gives them their leases. Errors are
/// cli::ExitWith's.
class Importer {
 public:
  struct Options {
    size_t max_ops = 128;
    bool dry_run = false;
    bool ignore_leases = false;
  };
  /// Of what the cluster has acknowledged, or in a dry run of what would be done.
  struct Counts {
    uint64_t written = 0;
    uint64_t same = 0;
    uint64_t left_out = 0;     ///< their lease has ended
    uint64_t kept_leases = 0;  ///< of the written: the file has no lease for them, but the cluster has
    uint64_t uncertain = 0;    ///< of the transaction that failed, if it may have happened
  };
  Importer(Session& session, cli::Connection& to, Options options)
      : session_(session), to_(to), options_(options) {}

  /// The last of several values of a key counts.
  absl::Status Add(cli::Pair pair);
  /// Writes what waits. To be called at the end, too.
  absl::Status Flush();

  absl::StatusOr<bool> Lives(int64_t lease);

  const Counts& counts() const { return counts_; }
  size_t granted_leases() const { return granted_.size(); }

 private:
  /// The lease for a pair that names one or has a TTL, granted if need be; nothing if it has ended.
  absl::StatusOr<std::optional<int64_t>> LeaseFor(const cli::Pair& pair);
  absl::StatusOr<int64_t> Grant(int64_t lease, int64_t ttl);
  /// What the cluster has for the keys that wait, in their order; without a key where it has nothing.
  absl::StatusOr<std::vector<mvccpb::KeyValue>> ReadWaiting();
  absl::Status Write(const etcdserverpb::TxnRequest& txn);
  absl::Status TryFlush();

  Session& session_;
  cli::Connection& to_;
  const Options options_;
  std::map<std::string, cli::Pair> waiting_;
  size_t bytes_ = 0;
  Counts counts_;
  std::map<int64_t, bool> lives_;
  std::set<int64_t> granted_;
  std::map<int64_t, int64_t> by_ttl_;  // leases of pairs that have only a TTL
};

}  // namespace kvorum::ctl
