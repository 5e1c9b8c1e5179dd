#pragma once

#include <algorithm>
#include <map>
#include <utility>

#include "base/planted_bug.h"
#include "raft/types.h"

namespace kvorum::replication {

/// Lets a member notice that its data directory was set back. A member's mark is an index up to which it once
/// had the committed log on its disk. Such entries are never removed, so a log that ends before its mark has
/// been lost. Members remember each other's marks, and put the receiver's into the messages that could get a
/// promise out of it, in a field that is free there and that etcd ignores.
class PeerMarks {
 public:
  using Marks = std::map<raft::NodeId, raft::Index>;

  void Set(Marks marks) { marks_ = std::move(marks); }

  void Stamp(raft::Message& message) const {
    if (!CarriesMark(message.type)) return;
    if (const auto mark = marks_.find(message.to); mark != marks_.end()) message.reject_hint = mark->second;
  }

  /// The receiver's mark, as far as the sender knows it.
  static raft::Index MarkIn(const raft::Message& message) {
    return CarriesMark(message.type) && !IsPlanted(PlantedBug::kOldCopyTrusted) ? message.reject_hint
                                                                                : raft::Index(0);
  }
  static void Erase(raft::Message& message) {
    if (CarriesMark(message.type)) message.reject_hint = raft::Index(0);
  }
  /// How far the receiver's log has once reached, as far as `message` tells.
  static raft::Index Witnessed(const raft::Message& message) {
    // A heartbeat commits no more than the receiver has acknowledged.
    return std::max(MarkIn(message),
                    message.type == raft::MessageType::kHeartbeat ? message.commit : raft::Index(0));
  }
  static bool CarriesMark(raft::MessageType type) {
    using enum raft::MessageType;
    return type == kApp || type == kHeartbeat || type == kHeartbeatResp || type == kPreVote ||
           type == kVote || type == kPreVoteResp || type == kVoteResp;
  }

 private:
  Marks marks_;
};

}  // namespace kvorum::replication
