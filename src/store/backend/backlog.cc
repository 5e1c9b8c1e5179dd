#include "store/backend/backlog.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"

namespace kvorum::backend {
namespace {

/// A buffer is rotated at this fraction of the buffer limit.
constexpr uint64_t kBuffersInLimit = 8;

std::vector<Backlog::Done> TakeWaiters(const Backlog::Buffers& buffers) {
  std::vector<Backlog::Done> waiters;
  for (const auto& buffer : buffers) {
    std::ranges::move(buffer->waiters, std::back_inserter(waiters));
    buffer->waiters.clear();
  }
  return waiters;
}

}  // namespace

Backlog::Backlog(const LmdbOptions* options, std::shared_ptr<LmdbEnv> env, std::string last_key,
                 AppliedPosition applied)
    : options_(*options),
      open_views_(options->metrics->NewGauge("etcd_mvcc_db_open_read_transactions",
                                             "The number of currently open read transactions.")) {
  SetApplied(applied);
  const absl::MutexLock lock(&mutex_);
  Publish({.env = std::move(env), .buffers = {std::make_shared<WriteBuffer>(std::move(last_key))}});
  active_ = state_->buffers.back().get();
}

void Backlog::Publish(DatabaseState state) {
  auto shared = std::make_shared<const DatabaseState>(std::move(state));
  current_state_.store(shared.get(), std::memory_order_release);
  state_ = std::move(shared);
}

void Backlog::EnterGate() {
  for (;;) {
    Gate idle = kIdle;
    if (gate_.compare_exchange_strong(idle, kEntry)) return;
    KVORUM_CHECK(idle == kRotating, "a second writer");
    absl::MutexLock wait_for_the_rotation(&mutex_);
  }
}

void Backlog::LeaveGate() {
  gate_.store(kIdle);
  if (!rotation_wanted_.load()) return;
  absl::MutexLock lock(&mutex_);
  if (!rotation_wanted_.load()) return;
  rotation_wanted_.store(false);
  Rotate();
  wake_.SignalAll();
}

void Backlog::BeginEntry() {
  KVORUM_CHECK(!in_entry_, "an entry inside an entry");
  EnterGate();
  in_entry_ = true;
}

void Backlog::EndEntry(AppliedPosition position) {
  KVORUM_CHECK(in_entry_, "the end of no entry");
  KVORUM_CHECK(position.index >= last_position_.index, "applied {} after {}", position.index,
               last_position_.index);
  active_->SetPosition(position);
  SetApplied(position);
  in_entry_ = false;
  if (offered_.values != nullptr) offered_ = {};
  AfterWrites();
}

void Backlog::SetApplied(AppliedPosition position) {
  last_position_ = position;
  const uint64_t version = position_version_.load(std::memory_order_relaxed);
  position_version_.store(version + 1, std::memory_order_relaxed);
  std::atomic_thread_fence(std::memory_order_release);
  applied_index_.store(position.index, std::memory_order_relaxed);
  applied_term_.store(position.term, std::memory_order_relaxed);
  position_version_.store(version + 2, std::memory_order_release);
}

void Backlog::Put(Bucket bucket, std::string_view key, Bytes value) {
  KVORUM_CHECK(!key.empty(), "an empty key in bucket {}", BucketName(bucket));
  if (!in_entry_) EnterGate();
  const uint64_t sequence = sequence_.load(std::memory_order_relaxed) + 1;
  AppendLog::Offered offered =
      offered_.values != nullptr && bucket == Bucket::kKey ? offered_.Find(value.view()) : nullptr;
  active_->Put(bucket, key, std::move(value), sequence, std::move(offered));
  sequence_.store(sequence, std::memory_order_release);
  if (!in_entry_) AfterWrites();
}

void Backlog::Delete(Bucket bucket, std::string_view key) {
  KVORUM_CHECK(!key.empty(), "an empty key in bucket {}", BucketName(bucket));
  if (!in_entry_) EnterGate();
  const uint64_t sequence = sequence_.load(std::memory_order_relaxed) + 1;
  active_->Delete(bucket, key, sequence);
  sequence_.store(sequence, std::memory_order_release);
  if (!in_entry_) AfterWrites();
}

void Backlog::AfterWrites() {
  const uint64_t compressed = active_->compressed_bytes();
  compressed_bytes_.fetch_add(compressed - std::exchange(counted_compressed_bytes_, compressed),
                              std::memory_order_relaxed);
  const uint64_t bytes = active_->bytes();
  const uint64_t buffered =
      buffered_bytes_.fetch_add(bytes - counted_bytes_, std::memory_order_relaxed) + bytes - counted_bytes_;
  const bool outgrows = std::exchange(counted_bytes_, bytes) <= LmdbOptions::kSmallBatchBytes &&
                        bytes > LmdbOptions::kSmallBatchBytes;
  const bool over_limit = buffered > options_.buffer_limit_bytes.value();
  const bool full = over_limit || active_->writes() >= options_.batch_limit_writes ||
                    bytes > options_.buffer_limit_bytes.value() / kBuffersInLimit;
  if (full || !dirty_ || outgrows) {
    absl::MutexLock lock(&mutex_);
    if (full) {
      Rotate();
    } else {
      if (!std::exchange(dirty_, true))
        deadline_ = SystemClock().Now() + options_.batch_interval + options_.small_batch_delay;
      if (outgrows && deadline_) *deadline_ -= options_.small_batch_delay;
    }
    wake_.SignalAll();
  }
  LeaveGate();
  if (over_limit) WaitForSpace();
}

void Backlog::WaitForSpace() {
  absl::MutexLock lock(&mutex_);
  while (failure_.ok() &&
         buffered_bytes_.load(std::memory_order_relaxed) > options_.buffer_limit_bytes.value()) {
    space_.Wait(&mutex_);
  }
}

void Backlog::Rotate() {
  deadline_.reset();
  dirty_ = false;
  if (active_->unchanged() && active_->waiters.empty()) return;
  sealed_.push_back(state_->buffers.back());
  DatabaseState state = *state_;
  state.buffers.push_back(std::make_shared<WriteBuffer>(active_->last_key()));
  active_ = state.buffers.back().get();
  counted_bytes_ = counted_compressed_bytes_ = 0;
  Publish(std::move(state));
}

std::unique_ptr<ReadView> Backlog::NewReadView() {
  open_views_.Add(1);
  std::shared_ptr<const DatabaseState> state;
  absl::StatusOr<MDB_txn*> txn = nullptr;
  uint64_t sequence = 0;
  {
    absl::MutexLock lock(&mutex_);
    state = state_;
    txn = state->env->BeginRead();
    sequence = sequence_.load(std::memory_order_acquire);
  }
  ViewOwner& owner = *this;
  return std::make_unique<LmdbView>(owner, std::move(state), std::move(txn), sequence);
}

void Backlog::ViewClosed(const DatabaseState* state) {
  open_views_.Add(-1);
  if (state == current_state_.load(std::memory_order_acquire)) return;
  // This view may have been the last user of an old buffer or file.
  absl::MutexLock lock(&mutex_);
  old_view_has_ended_ = true;
  wake_.SignalAll();
}

void Backlog::LogReaches(uint64_t index) {
  log_end_.store(index);
  if (!waits_for_log_.load()) return;
  absl::MutexLock lock(&mutex_);
  wake_.SignalAll();
}

AppliedPosition Backlog::applied() const {
  for (;;) {
    const uint64_t before = position_version_.load(std::memory_order_acquire);
    const AppliedPosition position = {.index = applied_index_.load(std::memory_order_relaxed),
                                      .term = applied_term_.load(std::memory_order_relaxed)};
    std::atomic_thread_fence(std::memory_order_acquire);
    if (before % 2 == 0 && before == position_version_.load(std::memory_order_relaxed)) return position;
  }
}

void Backlog::Commit(Done done) {
  absl::MutexLock lock(&mutex_);
  if (!failure_.ok()) {
    calls_.push_back([done = std::move(done), status = failure_]() mutable { done(status); });
  } else {
    state_->buffers.back()->waiters.push_back(std::move(done));
    commit_now_ = true;
  }
  wake_.SignalAll();
}

bool Backlog::MayCommit() {
  if (sealed_.empty() || !failure_.ok()) return false;
  waits_for_log_.store(true);  // before reading `log_end_`; LogReaches uses the opposite order
  if (sealed_.front()->index() > log_end_.load()) return false;
  waits_for_log_.store(false);
  return true;
}

void Backlog::RotateIfDue() {
  const bool due = deadline_ && SystemClock().Now() >= *deadline_;
  if (!due && !commit_now_ && !closing_) return;
  commit_now_ = false;
  deadline_.reset();
  rotation_wanted_.store(true);
  Gate idle = kIdle;
  if (!gate_.compare_exchange_strong(idle, kRotating)) return;  // the writer rotates at its entry's end
  rotation_wanted_.store(false);
  Rotate();
  gate_.store(kIdle);
}

void Backlog::ReportCorruption(const absl::Status& corruption) {
  if (options_.on_corruption) options_.on_corruption(corruption);
}

std::shared_ptr<LmdbEnv> Backlog::env() const {
  const absl::MutexLock lock(&mutex_);
  return state_->env;
}

absl::Status Backlog::failure() const {
  const absl::MutexLock lock(&mutex_);
  return failure_;
}

void Backlog::Post(Call call) {
  const absl::MutexLock lock(&mutex_);
  calls_.push_back(std::move(call));
  wake_.SignalAll();
}

void Backlog::Close() {
  const absl::MutexLock lock(&mutex_);
  closing_ = true;
  if (in_entry_) failure_.Update(absl::AbortedError("closed in the middle of an entry"));
  wake_.SignalAll();
}

std::optional<std::deque<Backlog::Call>> Backlog::WaitForWork() {
  const absl::MutexLock lock(&mutex_);
  for (;;) {
    RotateIfDue();
    if (std::exchange(old_view_has_ended_, false) || !calls_.empty() || MayCommit())
      return std::exchange(calls_, {});
    if (closing_ && (!rotation_wanted_.load() || !failure_.ok())) return std::nullopt;
    if (deadline_ && failure_.ok()) {
      wake_.WaitUntil(&mutex_, *deadline_);
    } else {
      wake_.Wait(&mutex_);
    }
  }
}

Backlog::Buffers Backlog::NextBatch(size_t max_buffers) {
  const absl::MutexLock lock(&mutex_);
  Buffers batch;
  if (!MayCommit()) return batch;
  const uint64_t log_end = log_end_.load();
  for (const std::shared_ptr<WriteBuffer>& buffer : sealed_) {
    if (batch.size() == max_buffers || buffer->index() > log_end) break;
    batch.push_back(buffer);
  }
  return batch;
}

void Backlog::Drop(const Buffers& batch) {
  absl::ReleasableMutexLock lock(&mutex_);
  // Readers find these changes only in the file from now on.
  KVORUM_CHECK(std::ranges::starts_with(sealed_, batch) && std::ranges::starts_with(state_->buffers, batch),
               "the committed buffers are not the oldest");
  sealed_.erase(sealed_.begin(), sealed_.begin() + std::ssize(batch));
  Publish(
      {.env = state_->env, .buffers = {state_->buffers.begin() + std::ssize(batch), state_->buffers.end()}});
  for (const auto& buffer : batch) {
    buffered_bytes_.fetch_sub(buffer->bytes(), std::memory_order_relaxed);
    compressed_bytes_.fetch_sub(buffer->compressed_bytes(), std::memory_order_relaxed);
  }
  space_.SignalAll();
  std::vector<Done> waiters = TakeWaiters(batch);
  lock.Release();
  for (Done& done : waiters) done(absl::OkStatus());
}

void Backlog::Fail(const absl::Status& status) {
  absl::ReleasableMutexLock lock(&mutex_);
  failure_ = status;
  space_.SignalAll();
  std::vector<Done> waiters = TakeWaiters(state_->buffers);
  lock.Release();
  for (Done& done : waiters) done(status);
}

std::shared_ptr<LmdbEnv> Backlog::SwitchFile(std::shared_ptr<LmdbEnv> env) {
  const absl::MutexLock lock(&mutex_);
  std::shared_ptr<LmdbEnv> old = state_->env;
  Publish({.env = std::move(env), .buffers = state_->buffers});
  return old;
}

std::shared_ptr<LmdbEnv> Backlog::SwitchContent(std::shared_ptr<LmdbEnv> env, std::string last_key,
                                                AppliedPosition position) {
  const absl::MutexLock lock(&mutex_);
  KVORUM_CHECK(gate_.load() == kIdle, "an entry while the database is replaced");
  KVORUM_CHECK(std::ranges::all_of(state_->buffers, &WriteBuffer::unchanged),
               "a write while the database is replaced");
  DatabaseState state = *state_;
  std::swap(state.env, env);
  // The new content has a different last key.
  auto active = std::make_shared<WriteBuffer>(std::move(last_key));
  active->waiters = std::move(state.buffers.back()->waiters);
  active_ = active.get();
  state.buffers.back() = std::move(active);
  counted_bytes_ = counted_compressed_bytes_ = 0;
  Publish(std::move(state));
  SetApplied(position);
  return env;
}

std::shared_ptr<LmdbEnv> Backlog::Release() {
  const absl::MutexLock lock(&mutex_);
  return std::exchange(state_, nullptr)->env;
}

}  // namespace kvorum::backend
