#pragma once

#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "base/alive.h"
#include "consensus/replication/core.h"
#include "consensus/replication/inbox.h"
#include "consensus/replication/memory_log.h"
#include "consensus/replication/outbox.h"
#include "consensus/replication/ports.h"
#include "consensus/wal/entry_cursor.h"

namespace kvorum::replication {

/// Sends one follower committed entries from the WAL, as ordinary appends of the leader's term. Meanwhile the
/// core assumes that a snapshot is in transit. The core sees the acknowledgements, and takes over when they
/// reach the in-memory log. On the Raft thread only; the WAL is read on another thread.
class WalFeed {
 public:
  /// All borrowed.
  struct Parts {
    Core* core = nullptr;
    Inbox* inbox = nullptr;
    Outbox* outbox = nullptr;
    const MemoryLog* log = nullptr;
    WalFiles wal{};
  };
  /// Begins by asking whether the follower has the entry `last`. REQUIRES: this member leads
  WalFeed(const Parts* parts, raft::NodeId follower, raft::Index last);

  /// Takes a kAppResp, and returns the acknowledged MemoryBytes.
  uint64_t OnResponse(const raft::Message& response);
  /// Finds out whether an append was lost.
  void Probe();
  /// Reads and sends more, if the follower's window has room.
  void Advance();

  /// Not OK: the follower needs a snapshot after all.
  const absl::Status& status() const { return status_; }

 private:
  void Restart(raft::Index last);
  /// Returns false if nothing may be sent any more.
  bool Check();
  void Send(std::vector<raft::Entry> entries);

  const Parts& parts_;
  const raft::NodeId follower_;
  const raft::Term term_;
  absl::Status status_;
  raft::Index sent_;
  std::shared_ptr<wal::EntryCursor>
      cursor_;  // null until the follower confirms `sent_`; shared with the read
  bool is_reading_ = false;
  std::deque<std::pair<raft::Index, uint64_t>> in_flight_;  // the last index and the bytes of each append
  uint64_t in_flight_bytes_ = 0;
  Alive alive_;
};

}  // namespace kvorum::replication
