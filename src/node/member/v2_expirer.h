#pragma once

#include "base/periodic.h"
#include "node/member/proposer.h"
#include "node/member/v2_clock.h"
#include "node/member/v2_gate.h"
#include "store/v2store/store.h"

namespace kvorum::member {

/// On the leader: tells the log the time twice a second while keys of the v2 API may expire, which makes
/// every member remove the same ones at the same place (docs/internals/etcd/v2-replication.md, "Expiry").
/// Nothing else expires them. Lives on the apply executor; not thread-safe.
class V2Expirer {
 public:
  V2Expirer(const v2store::Store* store, V2Clock* clock, const V2Gate* gate, Proposer* proposer,
            const SharedState* state, const Ports& ports)
      : store_(*store),
        clock_(*clock),
        gate_(*gate),
        proposer_(*proposer),
        state_(*state),
        timer_(ports.apply_executor, kInterval, [this] { ProposeSync(); }) {}

  void Start() { timer_.Start(); }
  void Stop() { timer_.Stop(); }

 private:
  static constexpr std::chrono::milliseconds kInterval{500};

  void ProposeSync();

  const v2store::Store& store_;
  V2Clock& clock_;
  const V2Gate& gate_;
  Proposer& proposer_;
  const SharedState& state_;
  Periodic timer_;
};

}  // namespace kvorum::member
