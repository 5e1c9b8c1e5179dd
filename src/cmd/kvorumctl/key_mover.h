#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cmd/cli/connection.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {

/// Renames keys, many in each transaction. A refused transaction is repeated in halves, so an error concerns
/// one key, and all earlier keys have moved by then.
class KeyMover {
 public:
  /// Borrows `connection`. No key is replaced that was written after `spared_after`, unless that is 0.
  KeyMover(cli::Connection* connection, int64_t spared_after)
      : connection_(*connection), spared_after_(spared_after) {}

  /// Moves the key only if it is still as in `source`. REQUIRES: no key is named twice
  absl::Status Add(mvccpb::KeyValue source, std::string destination);
  /// Moves the pending keys. Also call this at the end.
  absl::Status Flush();

  uint64_t moved() const { return moved_; }

 private:
  struct Move {
    mvccpb::KeyValue source;
    std::string destination;
  };

  etcdserverpb::TxnRequest RequestFor(std::span<const Move> moves) const;

  cli::Connection& connection_;
  const int64_t spared_after_;
  size_t max_keys_ = 64;  // two operations each, and --max-txn-ops is 128 by default
  std::vector<Move> pending_;
  size_t pending_bytes_ = 0;
  uint64_t moved_ = 0;
};

}  // namespace kvorum::ctl
