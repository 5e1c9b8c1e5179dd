#pragma once

#include <algorithm>
#include <map>
#include <utility>

#include "base/planted_bug.h"
#include "raft/types.h"

namespace kvorum::replication {

/// Lets a member notice that its data directory was set back. A member's acked index is one up to which it
/// once had the committed log on its disk. Such entries are never removed, so a log that ends before it has
/// been lost. Members remember each other's, and put the receiver's into the messages that ask for a vote or
/// an acknowledgement, in a field that is free there and that etcd ignores.
class AckedIndexes {
 public:
  using Map = std::map<raft::NodeId, raft::Index>;

  void Set(Map acked) { acked_ = std::move(acked); }

  void Stamp(raft::Message& message) const {
    if (!IsCarriedBy(message.type)) return;
    if (const auto found = acked_.find(message.to); found != acked_.end())
      message.reject_hint = found->second;
  }

  /// The receiver's acked index, as far as the sender knows it.
  static raft::Index StampOf(const raft::Message& message) {
    return IsCarriedBy(message.type) && !IsPlanted(PlantedBug::kOldCopyTrusted) ? message.reject_hint
                                                                                : raft::Index(0);
  }
  static void Erase(raft::Message& message) {
    if (IsCarriedBy(message.type)) message.reject_hint = raft::Index(0);
  }
  /// How far the receiver's log has once reached, as far as `message` tells.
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
