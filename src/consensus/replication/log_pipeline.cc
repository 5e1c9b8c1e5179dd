#include "consensus/replication/log_pipeline.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "consensus/raft/raft.h"

namespace kvorum::replication {
namespace {

/// Only a stalled disk queues this many writes.
constexpr size_t kMaxWaitingWrites = 16384;

}  // namespace

LogPipeline::LogPipeline(Parts parts, std::unique_ptr<raft::MemoryStorage> log, const Options& options)
    : parts_(std::move(parts)),
      core_(*parts_.core),
      log_(std::move(log), options.snapshot_catchup_entries, core_.budget()),
      catch_up_(
          {.core = &core_, .inbox = parts_.inbox, .outbox = parts_.outbox, .log = &log_, .wal = parts_.wal},
          parts_.transport, parts_.clock, parts_.logger, options),
      last_snapshot_record_(log_.storage().FirstIndex() - 1) {}

// ---- To the disk.

void LogPipeline::Append(raft::Message&& message) {
  const bool is_notice = repeated_acks_.RemoveFrom(message);
  const raft::HardState state{.term = message.term, .vote = message.vote, .commit = message.commit};
  const bool promises =
      !message.entries.empty() || !message.responses.empty() || message.snapshot.has_value();
  if (!promises) {
    // A new commit index need not be durable, and goes with the next write.
    hard_state_unwritten_ = hard_state_unwritten_ || !state.empty();
    // No write may follow a notice, and --force-new-cluster keeps only entries that the WAL marks committed.
    if (is_notice) FlushHardState();
    return;
  }
  wal::LogStorage::Write write;
  if (!state.empty()) {
    write.hard_state = state;
  } else if (hard_state_unwritten_ || message.snapshot) {
    write.hard_state = core_.hard_state();
  }
  hard_state_unwritten_ = false;
  if (message.snapshot) {
    // The snapshot file was saved before Raft got the message.
    const raft::SnapshotMetadata& metadata = message.snapshot->metadata;
    write.snapshot = wal::SnapshotRecord{
        .index = metadata.index, .term = metadata.term, .conf_state = metadata.conf_state};
    last_snapshot_record_ = metadata.index;
  }
  Note(StageTimes::Stage::kAppended, message.entries);
  ++unwritten_count_;
  unwritten_bytes_ += MemoryBytes(message.entries);
  write.entries = message.entries;
  Appended appended{.snapshot = std::move(message.snapshot),
                    .entries = std::move(message.entries),
                    .responses = std::move(message.responses)};
  write.done = [this, appended = std::move(appended)](const absl::Status& status) mutable {
    Note(StageTimes::Stage::kDurable, appended.entries);
    if (OnWritten(status)) parts_.inbox->AddAppended(std::move(appended));
  };
  Submit(std::move(write));
}

void LogPipeline::Note(StageTimes::Stage stage, const std::vector<raft::Entry>& entries) const {
  if (parts_.stage_times == nullptr || entries.empty()) return;
  parts_.stage_times->Note(stage, entries.front().index.value(), entries.back().index.value(),
                           parts_.clock->Now());
}

void LogPipeline::FlushHardState() {
  if (!std::exchange(hard_state_unwritten_, false)) return;
  wal::LogStorage::Write write;
  write.hard_state = core_.hard_state();
  write.done = [this](const absl::Status& status) { OnWritten(status); };
  Submit(std::move(write));
}

void LogPipeline::Submit(wal::LogStorage::Write&& write) {
  {
    absl::MutexLock lock(&mutex_);
    write_starts_.push_back(parts_.clock->Now());
    oldest_write_.store(write_starts_.front(), std::memory_order_relaxed);
  }
  // No write may overtake one that waits for FlushInline.
  if (inline_writes_.empty() && !core_.IsAlone()) return parts_.storage->Enqueue(std::move(write));
  inline_writes_.push_back(std::move(write));
}

void LogPipeline::FlushInline() {
  if (!inline_writes_.empty()) parts_.storage->SaveNow(std::exchange(inline_writes_, {}));
}

bool LogPipeline::OnWritten(const absl::Status& status) {
  {
    absl::MutexLock lock(&mutex_);
    KVORUM_CHECK(!write_starts_.empty(), "a write has ended twice");
    write_starts_.pop_front();
    oldest_write_.store(write_starts_.empty() ? MonotonicTime::max() : write_starts_.front(),
                        std::memory_order_relaxed);
  }
  if (!status.ok()) parts_.on_failure(status);
  return status.ok();
}

std::optional<MonotonicTime> LogPipeline::OldestWrite() const {
  const MonotonicTime since = oldest_write_.load(std::memory_order_relaxed);
  if (since == MonotonicTime::max()) return std::nullopt;
  return since;
}

bool LogPipeline::AwaitsWrites() const {
  if (!core_.is_leader() || core_.IsOnlyVoter() || unwritten_bytes_ > core_.limits().batch_bytes ||
      IsBehind())
    return true;
  // Until another member has more than is committed, a leader's own copy commits nothing.
  const raft::Raft& raft = core_.node().raft();
  return std::ranges::any_of(raft.membership().progress, [&](const auto& member) {
    return member.first != core_.id() && member.second.match > raft.log().committed();
  });
}

uint64_t LogPipeline::BacklogBytes() const {
  return unwritten_bytes_ +
         log_.BytesAfter(std::max(core_.node().raft().log().applied(), log_.storage().FirstIndex() - 1));
}

bool LogPipeline::IsBehind() const {
  return core_.is_leader() && (BacklogBytes() > core_.max_backlog_bytes() || catch_up_.holds_writers());
}

bool LogPipeline::IgnoresAppends() {
  const raft::RaftLog& log = core_.node().raft().log();
  // Uncommitted entries may need further appends to become committed.
  const bool shrinks_by_itself = unwritten_bytes_ > 0 || log.applied() < log.committed();
  // Resumes only when there is room for all that the leader sends at once, so that little is sent twice.
  const uint64_t limit = core_.max_backlog_bytes() * (ignores_appends_ ? 1 : 2);
  ignores_appends_ = shrinks_by_itself && BacklogBytes() > limit;
  return ignores_appends_;
}

bool LogPipeline::IsWriteQueueFull() const { return unwritten_count_ > kMaxWaitingWrites; }

// ---- Back from the disk.

void LogPipeline::OnAppended(Appended&& appended) {
  const uint64_t bytes = MemoryBytes(appended.entries);
  KVORUM_CHECK(bytes <= unwritten_bytes_, "{} bytes were written of {}", bytes, unwritten_bytes_);
  unwritten_bytes_ -= bytes;
  --unwritten_count_;
  if (appended.snapshot) return Install(std::move(appended));
  log_.Append(std::move(appended.entries));
  for (raft::Message& response : appended.responses) {
    if (installing_ > 0 && response.type == raft::MessageType::kStorageAppendResp) {
      after_install_.push_back(std::move(response));
    } else {
      parts_.outbox->Deliver(std::move(response));
    }
  }
}

void LogPipeline::Install(Appended&& appended) {
  const raft::Index index = appended.snapshot->metadata.index;
  // The log now starts after every applied entry.
  published_durable_ = index;
  parts_.state_machine->OnLogDurable(index);
  log_.Install(*appended.snapshot);
  log_.Append(std::move(appended.entries));
  // The leader may learn now that the snapshot is durable. The local core must wait for the installation.
  std::vector<raft::Message> for_core;
  for (raft::Message& response : appended.responses) {
    if (response.snapshot) {
      for_core.push_back(std::move(response));
    } else {
      parts_.outbox->Deliver(std::move(response));
    }
  }
  ++installing_;
  parts_.state_machine->Install(
      *std::move(appended.snapshot), [this, index, for_core = std::move(for_core)]() mutable {
        parts_.inbox->Call(
            [this, for_core = std::move(for_core)]() mutable { OnInstalled(std::move(for_core)); });
        parts_.storage->ReleaseTo(index);
      });
}

void LogPipeline::OnInstalled(std::vector<raft::Message> responses) {
  KVORUM_CHECK(installing_ > 0);
  for (raft::Message& response : responses) parts_.outbox->Deliver(std::move(response));
  if (--installing_ > 0) return;
  for (raft::Message& response : std::exchange(after_install_, {})) {
    parts_.outbox->Deliver(std::move(response));
  }
}

void LogPipeline::PublishDurableIndex() {
  const raft::RaftLog& log = core_.node().raft().log();
  if (log.HasUnstableSnapshot()) return;
  const raft::Index durable = log.unstable().offset() - 1;
  if (std::exchange(published_durable_, durable) != durable) parts_.state_machine->OnLogDurable(durable);
}

// ---- The log in memory.

void LogPipeline::ScheduleCompaction(SnapshotPoint point) {
  // If one is due already, this one is skipped: the next comes soon.
  if (!due_compaction_) due_compaction_ = std::move(point);
}

void LogPipeline::CompactIfDue() {
  if (!due_compaction_ || due_compaction_->index > log_.storage().LastIndex()) return;
  log_.Compact(*std::exchange(due_compaction_, std::nullopt), catch_up_.demand());
}

void LogPipeline::ReleaseWal() {
  if (released_ >= saved_snapshot_) return;
  const raft::Index index = std::min(saved_snapshot_, catch_up_.demand().after.value_or(saved_snapshot_));
  if (index > released_) parts_.storage->ReleaseTo(released_ = index);
}

// ---- This member's own snapshots.

void LogPipeline::SaveSnapshot(SnapshotPoint point, absl::AnyInvocable<void(bool saved)> done) {
  if (point.index <= last_snapshot_record_) return done(false);
  raft::Snapshot snapshot{.data = std::move(point.data)};
  snapshot.metadata = {.conf_state = std::move(point.conf_state), .index = point.index, .term = point.term};
  raft::SnapshotMetadata metadata = snapshot.metadata;
  parts_.snapshots->Save(std::move(snapshot), [this, metadata = std::move(metadata),
                                               done = std::move(done)](const absl::Status& status) mutable {
    if (!status.ok()) return parts_.on_failure(status);
    parts_.inbox->Call([this, metadata = std::move(metadata), done = std::move(done)]() mutable {
      WriteSnapshotRecord(std::move(metadata), std::move(done));
    });
  });
}

void LogPipeline::WriteSnapshotRecord(raft::SnapshotMetadata metadata,
                                      absl::AnyInvocable<void(bool saved)> done) {
  const raft::Index index = metadata.index;
  if (index <= last_snapshot_record_) return done(false);
  last_snapshot_record_ = index;
  wal::LogStorage::Write write;
  // A snapshot record is valid only up to the WAL's commit index, so both are written together.
  write.hard_state = core_.hard_state();
  hard_state_unwritten_ = false;
  write.snapshot = wal::SnapshotRecord{
      .index = index, .term = metadata.term, .conf_state = std::move(metadata.conf_state)};
  write.done = [this, index, done = std::move(done)](const absl::Status& status) mutable {
    if (!OnWritten(status)) return;
    parts_.inbox->Call([this, index, done = std::move(done)]() mutable {
      saved_snapshot_ = index;
      ReleaseWal();
      done(true);
    });
  };
  Submit(std::move(write));
}

void LogPipeline::CheckInvariants() const {
  KVORUM_CHECK(inline_writes_.empty(), "the loop sleeps on a write");
  KVORUM_CHECK(installing_ > 0 || after_install_.empty());
  KVORUM_CHECK(last_snapshot_record_ <= core_.hard_state().commit, "a snapshot at {}, commit {}",
               last_snapshot_record_, core_.hard_state().commit);
  KVORUM_CHECK(published_durable_ <= log_.storage().LastIndex(), "{} counts as durable, but {} is written",
               published_durable_, log_.storage().LastIndex());
  absl::MutexLock lock(&mutex_);
  KVORUM_CHECK(write_starts_.empty() == !OldestWrite());
}

}  // namespace kvorum::replication
