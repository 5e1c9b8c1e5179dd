#include "consensus/replication/memory_log.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "consensus/raft/errors.h"

namespace kvorum::replication {

uint64_t MemoryBytes(std::span<const raft::Entry> entries) {
  // The Entry, the running sum, and the header and padding of the data.
  constexpr uint64_t kOverheadBytes = 64;
  return raft::PayloadSize(entries) + entries.size() * kOverheadBytes;
}

MemoryLog::MemoryLog(std::unique_ptr<raft::MemoryStorage> storage, uint64_t catch_up_entries,
                     const MemoryBudget& budget)
    : storage_(std::move(storage)), catch_up_entries_(catch_up_entries), budget_(budget) {
  Reset();
  // A forced start replaces entries without changing their term, so the WAL may be ambiguous up to here.
  wal_after_ = std::max(wal_after_, storage_->GetInitialState().value().hard_state.commit);
  const absl::Status counted = raft::ForEachEntry(
      *storage_, storage_->FirstIndex(), storage_->LastIndex() + 1, [this](const raft::Entry& entry) {
        Count(entry);
        return absl::OkStatus();
      });
  KVORUM_CHECK(counted.ok(), "{}", counted.ToString());
}

void MemoryLog::Reset() {
  wal_after_ = storage_->FirstIndex() - 1;
  totals_ = {0};
  earlier_totals_.clear();
  terms_.by_first_index = {{wal_after_, storage_->GetTerm(wal_after_).value()}};
}

void MemoryLog::Count(const raft::Entry& entry) {
  totals_.push_back(totals_.back() + MemoryBytes({&entry, 1}));
  if (terms_.by_first_index.rbegin()->second != entry.term)
    terms_.by_first_index.emplace(entry.index, entry.term);
}

uint64_t MemoryLog::TotalAt(raft::Index index) const {
  const raft::Index base = storage_->FirstIndex() - 1;
  if (index < base) {
    if (const auto earlier = earlier_totals_.lower_bound(index); earlier != earlier_totals_.end())
      return earlier->second;
  }
  return totals_[std::clamp(index, base, storage_->LastIndex()) - base];
}

void MemoryLog::Append(std::vector<raft::Entry> entries) {
  const raft::Index first = storage_->FirstIndex();
  if (entries.empty() || entries.back().index < first) return;
  const raft::Index from = std::max(entries.front().index, first);
  totals_.resize(from - first + 1);
  terms_.by_first_index.erase(terms_.by_first_index.lower_bound(from), terms_.by_first_index.end());
  for (const raft::Entry& entry : std::span(entries).subspan(from - entries.front().index)) Count(entry);
  storage_->Append(std::move(entries));
}

void MemoryLog::Install(raft::Snapshot snapshot) {
  const absl::Status status = storage_->ApplySnapshot(std::move(snapshot));
  KVORUM_CHECK(status.ok(), "{}", status.ToString());
  Reset();
}

void MemoryLog::Compact(const SnapshotPoint& point, const Demand& demand) {
  absl::StatusOr<raft::Snapshot> snapshot =
      storage_->CreateSnapshot(point.index, &point.conf_state, point.data);
  if (raft::ErrorCode(snapshot.status()) == raft::Error::kSnapshotOutOfDate) return;
  KVORUM_CHECK(snapshot.ok(), "{}", snapshot.status().ToString());

  raft::Index unneeded = point.index - std::min(point.index.value(), catch_up_entries_);
  unneeded = std::min(unneeded, demand.after.value_or(unneeded));
  if (point.hides_start) unneeded = std::max(unneeded, raft::Index(1));
  const raft::Index base = storage_->FirstIndex() - 1;
  const uint64_t total = TotalAt(point.index);
  const auto within_limit =
      std::ranges::lower_bound(totals_, total - std::min(total, Limits(budget_).applied_log_bytes));
  const raft::Index cut = std::max(unneeded, base + static_cast<uint64_t>(within_limit - totals_.begin()));
  if (cut == base) return;
  earlier_totals_.emplace(base, totals_.front());
  totals_.erase(totals_.begin(), totals_.begin() + static_cast<std::ptrdiff_t>(cut - base));
  const absl::Status status = storage_->Compact(cut);
  KVORUM_CHECK(status.ok(), "{}", status.ToString());
  ReleaseWal(unneeded, total - std::min(total, demand.max_bytes));
}

void MemoryLog::ReleaseWal(raft::Index unneeded, uint64_t min_total) {
  wal_after_ = std::max(wal_after_, unneeded);
  for (auto it = earlier_totals_.begin(); it != earlier_totals_.end(); it = earlier_totals_.erase(it)) {
    if (it->first >= wal_after_ && it->second >= min_total) break;
    wal_after_ = std::max(wal_after_, it->first + 1);
  }
  auto& terms = terms_.by_first_index;
  terms.erase(terms.begin(), std::prev(terms.upper_bound(std::min(wal_after_, storage_->FirstIndex() - 1))));
}

}  // namespace kvorum::replication
