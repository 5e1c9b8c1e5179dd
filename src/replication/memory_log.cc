#include "replication/memory_log.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/errors.h"

namespace kvorum::replication {

uint64_t MemoryBytes(std::span<const raft::Entry> entries) {
  // The entry, its running sum, and the header and padding of its data.
  constexpr uint64_t kOverheadBytes = 64;
  return raft::PayloadSize(entries) + entries.size() * kOverheadBytes;
}

MemoryLog::MemoryLog(std::unique_ptr<raft::MemoryStorage> storage, uint64_t catch_up_entries,
                     const Limits& limits)
    : storage_(std::move(storage)), catch_up_entries_(catch_up_entries), limits_(limits) {
  const absl::Status counted = raft::ForEachEntry(
      *storage_, storage_->FirstIndex(), storage_->LastIndex() + 1, [this](const raft::Entry& entry) {
        Count(entry);
        return absl::OkStatus();
      });
  KVORUM_CHECK(counted.ok(), "{}", counted.ToString());
}

uint64_t MemoryLog::TotalAt(raft::Index index) const {
  const raft::Index base = storage_->FirstIndex() - 1;
  return totals_[std::clamp(index, base, storage_->LastIndex()) - base];
}

void MemoryLog::Append(std::vector<raft::Entry> entries) {
  const raft::Index first = storage_->FirstIndex();
  if (entries.empty() || entries.back().index < first) return;
  const raft::Index from = std::max(entries.front().index, first);
  totals_.resize(from - first + 1);
  for (const raft::Entry& entry : std::span(entries).subspan(from - entries.front().index)) Count(entry);
  storage_->Append(std::move(entries));
}

void MemoryLog::Install(raft::Snapshot snapshot) {
  const absl::Status status = storage_->ApplySnapshot(std::move(snapshot));
  KVORUM_CHECK(status.ok(), "{}", status.ToString());
  totals_ = {0};
  pins_.clear();
}

void MemoryLog::Pin(raft::NodeId follower, raft::Index index, bool was_outrun) {
  pins_[follower] = {.index = index,
                     .limit_bytes = was_outrun ? limits_.repinned_log_bytes : limits_.pinned_log_bytes};
}

void MemoryLog::ArrivedAt(raft::NodeId follower, MonotonicTime deadline) {
  if (const auto it = pins_.find(follower); it != pins_.end()) it->second.until = deadline;
}

bool MemoryLog::HasOutrun(raft::NodeId follower) const {
  const auto pin = pins_.find(follower);
  return pin != pins_.end() && pin->second.index + 1 < storage_->FirstIndex();
}

void MemoryLog::Compact(const SnapshotPoint& point, const Followers& followers, MonotonicTime now) {
  absl::StatusOr<raft::Snapshot> snapshot =
      storage_->CreateSnapshot(point.index, &point.conf_state, point.data);
  if (raft::ErrorCode(snapshot.status()) == raft::Error::kSnapshotOutOfDate) return;
  KVORUM_CHECK(snapshot.ok(), "{}", snapshot.status().ToString());
  std::erase_if(pins_, [now](const auto& pin) { return pin.second.until <= now; });

  const uint64_t applied = point.index.value();
  uint64_t cut = applied > catch_up_entries_ ? applied - catch_up_entries_ : 0;
  uint64_t limit = followers.any ? limits_.followed_log_bytes : limits_.lone_log_bytes;
  if (followers.needed) cut = std::min(cut, followers.needed->value() - 1);
  for (const auto& [id, pin] : pins_) {
    cut = std::min(cut, pin.index.value());
    limit = std::max(limit, pin.limit_bytes);
  }
  const uint64_t base = storage_->FirstIndex().value() - 1;
  const uint64_t total = TotalAt(point.index);
  const auto within_limit = std::ranges::lower_bound(totals_, total - std::min(total, limit));
  cut = std::max(cut, base + static_cast<uint64_t>(within_limit - totals_.begin()));
  if (cut == base) return;
  totals_.erase(totals_.begin(), totals_.begin() + static_cast<std::ptrdiff_t>(cut - base));
  const absl::Status status = storage_->Compact(raft::Index(cut));
  KVORUM_CHECK(status.ok(), "{}", status.ToString());
}

}  // namespace kvorum::replication
