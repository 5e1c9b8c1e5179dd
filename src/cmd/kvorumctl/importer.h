#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cmd/cli/pair_text.h"
#include "cmd/kvorumctl/session.h"

namespace kvorum::ctl {

/// Writes new and changed pairs in batches, and attaches their leases. Errors come from cli::ExitWith.
class Importer {
 public:
  struct Options {
    size_t max_ops = 128;
    bool dry_run = false;
  };
  /// Counts acknowledged changes, or planned changes in a dry run.
  struct Counts {
    uint64_t written = 0;
    uint64_t same = 0;
    uint64_t left_out = 0;   ///< their lease has ended
    uint64_t uncertain = 0;  ///< keys in a failed request that may have been applied
  };
  Importer(Session& session, cli::Connection& to, Options options)
      : session_(session), to_(to), options_(options) {}

  /// The last of several values of a key counts.
  absl::Status Add(cli::Pair pair);
  /// Writes the pending pairs. Also call this at the end.
  absl::Status Flush();

  absl::StatusOr<bool> IsLeaseAlive(int64_t lease);

  const Counts& counts() const { return counts_; }
  size_t granted_leases() const { return granted_.size(); }

 private:
  /// Finds or grants the lease of a pair with a lease ID or a TTL. Returns nullopt if the lease has ended.
  absl::StatusOr<std::optional<int64_t>> LeaseFor(const cli::Pair& pair);
  absl::StatusOr<int64_t> Grant(int64_t lease, int64_t ttl);
  /// Reads the pending keys from the cluster, in order. A missing key yields an empty KeyValue.
  absl::StatusOr<std::vector<mvccpb::KeyValue>> ReadWaiting();
  absl::Status Write(const etcdserverpb::TxnRequest& txn);
  absl::Status TryFlush();

  Session& session_;
  cli::Connection& to_;
  const Options options_;
  std::map<std::string, cli::Pair> waiting_;
  size_t bytes_ = 0;
  Counts counts_;
  std::map<int64_t, bool> is_lease_alive_;
  std::set<int64_t> granted_;
  std::map<int64_t, int64_t> by_ttl_;  // leases of pairs that have only a TTL
};

}  // namespace kvorum::ctl
