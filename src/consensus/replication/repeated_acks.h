#pragma once

#include <tuple>
#include <utility>
#include <vector>

#include "consensus/raft/types.h"

namespace kvorum::replication {

/// Drops a follower's response to a message that carries only a new commit index. The response would repeat
/// the previous one, and wake both the Raft thread and the leader.
///
/// If the previous response was lost, the leader probes again after the next heartbeat. A message without a
/// new commit index always gets a response, and the commit index cannot rise beyond the end of the log.
class RepeatedAcks {
 public:
  /// Returns whether a response was removed. REQUIRES: sees all messages to raft::kAppendThread, in order
  bool RemoveFrom(raft::Message& append) {
    const bool has_new_commit = append.commit > raft::Index(0);  // an unchanged hard state is omitted
    const auto is_needless = [&](const raft::Message& response) {
      if (response.type != raft::MessageType::kAppResp || response.reject) return false;
      const Ack ack(response.to, response.term, response.index);
      return std::exchange(last_, ack) == ack && has_new_commit;
    };
    return std::erase_if(append.responses, is_needless) > 0;
  }

 private:
  using Ack = std::tuple<raft::NodeId, raft::Term, raft::Index>;

  Ack last_;
};

}  // namespace kvorum::replication
