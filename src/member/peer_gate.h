#pragma once

#include <atomic>
#include <chrono>

#include "apply/state.h"
#include "member/ports.h"
#include "replication/raft_loop.h"

namespace kvorum::member {

/// Lets the messages of other members through to the replicated log, except those of removed members, and
/// notices when this member was removed itself. Thread-safe.
class PeerGate final : public PeerReceiver {
 public:
  /// Borrows everything.
  PeerGate(apply::State* state, replication::RaftLoop* loop, std::chrono::nanoseconds election_timeout,
           const Ports* ports)
      : state_(*state), loop_(*loop), election_timeout_(election_timeout), ports_(*ports) {}

  /// Calls Ports::on_removed, once, unless the member is stopping anyway.
  void OnRemoved();
  void Stop() { ending_.store(true); }

  void Receive(raft::Message message) override;
  void ReceiveSnapshot(raft::Message message, absl::AnyInvocable<void(absl::Status)> done) override;
  void ReportUnreachable(raft::NodeId id) override { loop_.ReportUnreachable(id); }
  void ReportGone(raft::NodeId id) override { loop_.ReportGone(id); }
  void ReportSnapshot(raft::NodeId id, bool finished) override { loop_.ReportSnapshot(id, finished); }
  void OnRefused(const Refusal& refusal) override;

 private:
  bool IsFromRemoved(const raft::Message& message) const;

  apply::State& state_;
  replication::RaftLoop& loop_;
  const std::chrono::nanoseconds election_timeout_;
  const Ports& ports_;
  std::atomic<bool> ending_{false};
};

}  // namespace kvorum::member
