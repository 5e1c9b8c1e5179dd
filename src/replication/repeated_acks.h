#pragma once

#include <tuple>
#include <utility>
#include <vector>

#include "raft/types.h"

namespace kvorum::replication {

/// Spares a follower the answer to a message that only tells it of a commit. That answer would repeat the one
/// before, and wake the Raft thread and the leader for it.
///
/// If the one before was lost, the leader asks again after its next heartbeat. A question that brings no new
/// commit is always answered, and the commit cannot rise beyond the end of the log.
class RepeatedAcks {
 public:
  /// Whether there was one. REQUIRES: it gets all messages to raft::kAppendThread, in their order
  bool RemoveFrom(raft::Message& append) {
    const bool has_news = append.commit > raft::Index(0);  // the hard state comes only when it has changed
    const auto is_needless = [&](const raft::Message& response) {
      if (response.type != raft::MessageType::kAppResp || response.reject) return false;
      const Ack ack(response.to, response.term, response.index);
      return std::exchange(last_, ack) == ack && has_news;
    };
    return std::erase_if(append.responses, is_needless) > 0;
  }

 private:
  using Ack = std::tuple<raft::NodeId, raft::Term, raft::Index>;

  Ack last_;
};

}  // namespace kvorum::replication
