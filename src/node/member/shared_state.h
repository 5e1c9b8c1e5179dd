#pragma once

#include <array>
#include <atomic>
#include <cstdint>

#include "consensus/replication/shared_state.h"
#include "node/health/cluster_health.h"
#include "node/member/beside_etcd.h"

namespace kvorum::member {

/// What the parts of one member show each other and the metrics without a lock.
struct SharedState : replication::SharedState {
  std::atomic<bool> installing{false};         ///< a snapshot; written by SnapshotInstaller
  std::atomic<health::Integrity> integrity{};  ///< see Member::SetIntegrity
  std::atomic<bool> is_restored{false};        ///< see recovery::Position
  std::atomic<bool> wants_snapshot{false};     ///< see Member::RequestSnapshot
  /// The bytes of the proposals that somebody waits for, but for what PendingRequests has not told yet.
  std::atomic<int64_t> pending_bytes{0};
  /// How many there are, by its shards: each is written under its shard's lock.
  struct alignas(64) Count {
    std::atomic<int64_t> value{0};
  };
  std::array<Count, 16> pending_requests;
  BesideEtcd beside_etcd;
};

}  // namespace kvorum::member
