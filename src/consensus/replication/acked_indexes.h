#pragma once

#include <algorithm>
#include <map>
#include <utility>

#include "base/planted_bug.h"
#include "consensus/raft/types.h"

namespace kvorum::replication {

/// Lets a member detect a stale data directory. A member's acked index is the end of the committed entries
/// that the member once had on disk. Such entries are never removed, so a shorter log has lost data. Members
/// remember each other's acked indexes, and send the receiver's in messages about votes and replication, in
/// an unused field that etcd ignores.
class AckedIndexes {
 public:
  using Map = std::map<raft::NodeId, raft::Index>;

  void Set(Map acked) { acked_ = std::move(acked); }

  void Stamp(raft::Message& message) const {
    if (!IsCarriedBy(message.type)) return;
    if (const auto found = acked_.find(message.to); found != acked_.end())
      message.reject_hint = found->second;
  }

  /// The receiver's acked index, according to the sender.
  static raft::Index StampOf(const raft::Message& message) {
    return IsCarriedBy(message.type) && !IsPlanted(PlantedBug::kOldCopyTrusted) ? message.reject_hint
                                                                                : raft::Index(0);
  }
  static void Erase(raft::Message& message) {
    if (IsCarriedBy(message.type)) message.reject_hint = raft::Index(0);
  }
  /// An index that the receiver's log has once reached, according to `message`.
  static raft::Index Reached(const raft::Message& message) {
    // A heartbeat commits no more than the receiver has acknowledged.
    return std::max(StampOf(message),
                    message.type == raft::MessageType::kHeartbeat ? message.commit : raft::Index(0));
  }
  static bool IsCarriedBy(raft::MessageType type) {
    using enum raft::MessageType;
    return type == kApp || type == kHeartbeat || type == kHeartbeatResp || type == kPreVote ||
           type == kVote || type == kPreVoteResp || type == kVoteResp;
  }

 private:
  Map acked_;
};

}  // namespace kvorum::replication
