#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>

#include "base/log.h"
#include "consensus/replication/options.h"
#include "consensus/replication/wal_feed.h"

namespace kvorum::replication {

/// The leader's side of followers that are behind the log in memory (docs/internals/architecture.md,
/// "Catching up a lagging member"). Decides whether they get entries from the WAL or a snapshot, how much of
/// the WAL is kept for them, and when writers wait for them. On the Raft thread only.
class CatchUp {
 public:
  /// Borrows all. `transport` may be null.
  CatchUp(WalFeed::Parts parts, const Transport* transport, const Clock* clock, Logger* logger,
          const Options& options);

  /// Sees each kAppResp and kHeartbeatResp before the core does.
  void OnResponse(const raft::Message& response);
  /// The core asks for a snapshot. Returns true if the follower is fed from the WAL instead. Otherwise, keeps
  /// the entries after `applied`, which the snapshot will have at least.
  bool TryFeed(raft::NodeId id, raft::Index applied);
  /// Returns how long to wait before the next attempt, if the log has moved on so far meanwhile that the
  /// follower needs another snapshot. Otherwise returns zero.
  std::chrono::nanoseconds OnSnapshotSent(raft::NodeId id, bool arrived);

  /// Call after the input of each turn.
  void Advance();
  void OnTick();
  void OnLeadershipLost() {
    followers_.clear();
    holds_writers_ = false;
  }

  MemoryLog::Demand demand() const;
  bool holds_writers() const { return holds_writers_; }

 private:
  struct Follower {
    /// The end of the follower's log, now or after the snapshot, if Raft's match index is behind.
    raft::Index last{};
    std::unique_ptr<WalFeed> feed = nullptr;
    bool gets_snapshot = false;
    bool needs_snapshot = false;
    bool was_heard = false;  // since the last tick
    int outrun_snapshots = 0;
    std::optional<MonotonicTime> progress_at{};
    /// Set while this follower throttles writes, which wait when MemoryLog::total_bytes exceeds the value.
    std::optional<uint64_t> allowed_total{};
  };

  raft::Index PositionOf(raft::NodeId id) const;
  bool IsConnected(raft::NodeId id) const { return transport_ != nullptr && transport_->ActiveSince(id); }
  bool HasProgressed(const Follower& follower, std::chrono::nanoseconds within) const;
  uint64_t MaxLagBytes() const;
  /// Returns whether writers wait for the follower.
  bool Pace(raft::NodeId id, Follower& follower, bool is_new_period);
  void MeasureDisk();

  const WalFeed::Parts parts_;
  Core& core_;
  const MemoryLog& log_;
  const Transport* const transport_;
  const Clock& clock_;
  Logger& logger_;
  const std::chrono::nanoseconds election_timeout_;
  const uint64_t segment_bytes_;

  std::map<raft::NodeId, Follower> followers_;
  bool has_spare_disk_ = true;  // measured within a tick, once a follower lags
  bool is_measuring_disk_ = false;
  bool holds_writers_ = false;
  MonotonicTime period_began_;  // of pacing
};

}  // namespace kvorum::replication
