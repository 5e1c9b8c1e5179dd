#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "consensus/raft/storage.h"
#include "store/apply/entry_applier.h"
#include "store/apply/state.h"
#include "store/backend/memory_backend.h"

namespace kvorum::apply {

/// A State and a Raft log, without a member.
class Replica {
 public:
  static constexpr MemberId kId{0x1234};

  explicit Replica(Observer* observer) : observer_(*observer) { KVORUM_CHECK(Open().ok()); }

  State& state() { return *state_; }

  /// Appends and applies an entry.
  absl::StatusOr<EntryApplier::Outcome> Add(raft::EntryType type, std::string_view data) {
    raft::Entry entry{.type = type, .data = Bytes::Copy(data)};
    entry.index = log_.LastIndex() + 1;
    entry.term = raft::Term(2);
    log_.Append({entry});
    return applier_->Apply(entry, [](RequestId id) { return id != RequestId(0); });
  }
  absl::StatusOr<EntryApplier::Outcome> Add(RequestKind kind, std::string_view body) {
    return Add(raft::EntryType::kNormal, BuildEntry(kind, body, RequestId(++last_id_), {}).view());
  }

  /// Simulates a crash: drops uncommitted database writes, reopens the state and replays the log.
  absl::Status Restart() {
    applier_.reset();
    state_.reset();
    backend_ = backend_->Crash();
    if (absl::Status status = Open(); !status.ok()) return status;
    for (raft::Index next(backend_->applied().index + 1); next <= log_.LastIndex(); next = next + 1) {
      const auto entries = log_.Entries(next, next + 1, raft::kNoLimit);
      const auto outcome = applier_->Apply(entries->front(), [](RequestId) { return false; });
      if (!outcome.ok()) return outcome.status();
    }
    return absl::OkStatus();
  }
  void Commit() { backend_->CommitNow(); }
  /// Commits the database, and replaces the log with a snapshot at the applied index.
  absl::Status TakeSnapshot() {
    Commit();
    return log_.ApplySnapshot(
        {.data = Bytes::Copy(state_->v2().store().SaveView()->ToJson()),
         .metadata = {.conf_state = state_->conf_state(), .index = log_.LastIndex(), .term = raft::Term(2)}});
  }

 private:
  absl::Status Open() {
    state_ = std::make_unique<State>(StateOptions{.local = kId,
                                                  .cluster = ClusterId(1),
                                                  .backend = backend_.get(),
                                                  .clock = &clock_,
                                                  .v2_clock = &clock_},
                                     &observer_);
    if (absl::Status status = state_->Open(log_); !status.ok()) return status;
    applier_ = std::make_unique<EntryApplier>(state_.get());
    return absl::OkStatus();
  }

  class StoppedClock final : public Clock {
   public:
    MonotonicTime Now() const override { return MonotonicTime(std::chrono::hours(1)); }
    WallTime WallNow() const override { return WallTime(std::chrono::hours(500'000)); }
  };

  Observer& observer_;
  const StoppedClock clock_;
  raft::MemoryStorage log_;
  uint64_t last_id_ = 0;
  std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
  std::unique_ptr<State> state_;
  std::unique_ptr<EntryApplier> applier_;
};

}  // namespace kvorum::apply
