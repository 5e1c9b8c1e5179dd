#include "consensus/replication/catch_up.h"

#include <algorithm>
#include <utility>

#include "consensus/raft/raft.h"

namespace kvorum::replication {
namespace {

/// A lag of this many segments stays within wal::MaxLogBytes.
constexpr uint64_t kUsualLagSegments = 3;
/// For a follower that makes progress, while the disk has room for as many more.
constexpr uint64_t kLongLagSegments = 16;
/// A follower may take this long to install a snapshot.
constexpr std::chrono::seconds kProgressTime(30);
/// Keeps the pause between snapshots short, because a quorum may come to depend on the follower.
constexpr int kMaxPauseDoublings = 3;

}  // namespace

CatchUp::CatchUp(WalFeed::Parts parts, const Transport* transport, const Clock* clock, Logger* logger,
                 const Options& options)
    : parts_(std::move(parts)),
      core_(*parts_.core),
      log_(*parts_.log),
      transport_(transport),
      clock_(*clock),
      logger_(*logger),
      election_timeout_(options.election_timeout),
      segment_bytes_(options.snapshot_bytes) {}

raft::Index CatchUp::PositionOf(raft::NodeId id) const {
  const raft::ProgressMap& all = core_.node().raft().membership().progress;
  const auto progress = all.find(id);
  const auto follower = followers_.find(id);
  return std::max(progress == all.end() ? raft::Index(0) : progress->second.match,
                  follower == followers_.end() ? raft::Index(0) : follower->second.last);
}

void CatchUp::OnResponse(const raft::Message& response) {
  if ((!response.reject && !followers_.contains(response.from)) || response.term != core_.LedTerm()) return;
  Follower& follower = followers_[response.from];
  if (response.type == raft::MessageType::kHeartbeatResp) {
    follower.was_heard = true;
    return;
  }
  if (response.reject && !follower.gets_snapshot)
    follower.last = std::min(response.reject_hint, log_.storage().FirstIndex() - 1);
  const uint64_t bytes = follower.feed == nullptr ? 0 : follower.feed->OnResponse(response);
  if (bytes > 0) follower.progress_at = clock_.Now();
  // Writers get half of the follower's speed, so the lag shrinks by the other half.
  if (follower.allowed_total) *follower.allowed_total += bytes / 2;
}

bool CatchUp::TryFeed(raft::NodeId id, raft::Index applied) {
  if (core_.LedTerm() == raft::Term(0)) return false;
  Follower& follower = followers_[id];
  const raft::Index position = PositionOf(id);
  // For a new member, a snapshot is faster than replaying the log.
  const bool is_in_wal = parts_.wal.env != nullptr && position > raft::Index(0) && log_.IsInWal(position);
  follower.gets_snapshot = std::exchange(follower.needs_snapshot, false) || !is_in_wal;
  follower.feed = follower.gets_snapshot ? nullptr : std::make_unique<WalFeed>(&parts_, id, position);
  if (follower.gets_snapshot) follower.last = applied;
  return !follower.gets_snapshot;
}

std::chrono::nanoseconds CatchUp::OnSnapshotSent(raft::NodeId id, bool arrived) {
  const auto found = followers_.find(id);
  if (found == followers_.end() || !std::exchange(found->second.gets_snapshot, false)) return {};
  Follower& follower = found->second;
  if (arrived &&
      (log_.IsInMemory(follower.last) || (parts_.wal.env != nullptr && log_.IsInWal(follower.last)))) {
    follower.outrun_snapshots = 0;
    follower.progress_at = clock_.Now();
    return {};
  }
  follower.last = raft::Index(0);
  if (!arrived) return {};  // the transport has waited already
  return election_timeout_ * (1 << std::min(follower.outrun_snapshots++, kMaxPauseDoublings));
}

void CatchUp::Advance() {
  holds_writers_ = false;
  if (followers_.empty()) return;
  const raft::ProgressMap& progress = core_.node().raft().membership().progress;
  std::erase_if(followers_, [&](const auto& follower) {
    const auto found = progress.find(follower.first);
    return found == progress.end() ||
           (found->second.state == raft::ProgressState::kReplicate && log_.IsInMemory(found->second.match));
  });
  const MonotonicTime now = clock_.Now();
  const bool is_new_period = now - period_began_ >= election_timeout_ / 2;
  if (is_new_period) period_began_ = now;
  for (auto& [id, follower] : followers_) {
    if (progress.at(id).state != raft::ProgressState::kSnapshot) follower.feed = nullptr;
    if (follower.feed != nullptr) follower.feed->Advance();
    if (follower.feed != nullptr && !follower.feed->status().ok()) {
      KVORUM_LOG(logger_, kInfo, "a follower cannot catch up from the WAL, and will get a snapshot",
                 LogField::Id("remote-peer-id", id.value()), {"reason", follower.feed->status()});
      follower = {.needs_snapshot = true, .outrun_snapshots = follower.outrun_snapshots};
      core_.node().ReportSnapshot(id, raft::RawNode::SnapshotResult::kFailed);
    }
    holds_writers_ |= !progress.at(id).is_learner && Pace(id, follower, is_new_period);
  }
}

bool CatchUp::HasProgressed(const Follower& follower, std::chrono::nanoseconds within) const {
  return follower.gets_snapshot || (follower.progress_at && clock_.Now() - *follower.progress_at < within);
}

bool CatchUp::Pace(raft::NodeId id, Follower& follower, bool is_new_period) {
  const raft::Index position = PositionOf(id);
  if (!log_.IsInWal(position) || !IsConnected(id) || !HasProgressed(follower, election_timeout_))
    return false;
  const uint64_t total = log_.total_bytes();
  if (!follower.allowed_total) {
    if (log_.BytesAfter(position) < MaxLagBytes() / 2) return false;
    KVORUM_LOG(logger_, kWarn, "slowing down writes until a voter has caught up",
               LogField::Id("remote-peer-id", id.value()), {"lag-bytes", log_.BytesAfter(position)});
  }
  // However slow the voter is, each period admits some writes, and forgives what the last one overdrew.
  if (is_new_period || !follower.allowed_total)
    follower.allowed_total =
        std::max(follower.allowed_total.value_or(0), total + core_.limits().batch_bytes / 4);
  return total > *follower.allowed_total;
}

void CatchUp::OnTick() {
  for (auto& [id, follower] : followers_) {
    if (std::exchange(follower.was_heard, false) && follower.feed != nullptr) follower.feed->Probe();
    if (HasProgressed(follower, kProgressTime)) MeasureDisk();
  }
}

void CatchUp::MeasureDisk() {
  if (parts_.wal.env == nullptr || std::exchange(is_measuring_disk_, true)) return;
  parts_.wal.executor->Post([this] {
    parts_.inbox->Call([this, free_bytes = parts_.wal.free_bytes()] {
      is_measuring_disk_ = false;
      has_spare_disk_ = free_bytes >= kLongLagSegments * segment_bytes_;
    });
  });
}

uint64_t CatchUp::MaxLagBytes() const {
  const bool is_long = has_spare_disk_ && std::ranges::any_of(followers_, [this](const auto& follower) {
                         return HasProgressed(follower.second, kProgressTime);
                       });
  return (is_long ? kLongLagSegments : kUsualLagSegments) * segment_bytes_;
}

MemoryLog::Demand CatchUp::demand() const {
  MemoryLog::Demand demand{.max_bytes = MaxLagBytes()};
  if (!core_.is_leader()) return demand;
  for (const auto& [id, progress] : core_.node().raft().membership().progress) {
    const raft::Index position = PositionOf(id);
    if (id == core_.id() || (!log_.IsInWal(position) && !log_.IsInMemory(position))) continue;
    const auto lagging = followers_.find(id);
    if (IsConnected(id) || (lagging != followers_.end() && HasProgressed(lagging->second, kProgressTime)))
      demand.after = std::min(demand.after.value_or(position), position);
  }
  return demand;
}

}  // namespace kvorum::replication
