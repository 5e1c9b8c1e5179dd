#include <pthread.h>

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "backend/file_check.h"
#include "backend/lmdb_backend_impl.h"
#include "base/status.h"
#include "base/yielder.h"

namespace kvorum::backend {
namespace {

/// Buffers that one commit takes when several wait: enough to catch up with a slow disk, few enough that a
/// commit stays short.
constexpr size_t kBuffersInCommit = 4;

absl::Status CheckPagesToChange(LmdbEnv& env, const std::vector<std::shared_ptr<WriteBuffer>>& batch) {
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, env.BeginRead());
  const absl::Cleanup end = [&] { env.EndRead(txn); };
  LivePages pages = env.PagesOf(txn);
  KVORUM_RETURN_IF_ERROR(env.CheckRoots(pages));
  KVORUM_RETURN_IF_ERROR(pages.CheckCommon());
  bool end_is_checked = false;
  for (const auto& buffer : batch) {
    KVORUM_RETURN_IF_ERROR(buffer->ForEachChange([&](const BufferedChange& change) {
      if (change.appended && std::exchange(end_is_checked, true)) return absl::OkStatus();
      return pages.CheckChange(change.bucket, change.key);
    }));
  }
  return absl::OkStatus();
}

}  // namespace

void LmdbBackend::RunCommitter() {
  pthread_setname_np(pthread_self(), "kv-commit");
  for (;;) {
    {
      absl::MutexLock lock(&mutex_);
      if (!WaitForWork()) return;
    }
    RunCalls();
    CommitSealed();
    Reap();
  }
}

bool LmdbBackend::WaitForWork() {
  for (;;) {
    RotateIfDue();
    if (!calls_.empty() || reap_ || MayCommit()) return true;
    if (closing_ && rewriter_ == nullptr && rewrites_ == 0) {
      if (!rotation_wanted_.load() || !failure_.ok()) return false;
    }
    if (deadline_ && failure_.ok()) {
      wake_.WaitUntil(&mutex_, *deadline_);
    } else {
      wake_.Wait(&mutex_);
    }
  }
}

bool LmdbBackend::MayCommit() {
  if (sealed_.empty() || !failure_.ok()) return false;
  waits_for_log_.store(true);  // before the look at the end: LogReaches does it the other way round
  if (sealed_.front()->index() > log_end_.load()) return false;
  waits_for_log_.store(false);
  return true;
}

void LmdbBackend::RotateIfDue() {
  const bool due = deadline_ && SystemClock().Now() >= *deadline_;
  if (!due && !commit_now_ && !closing_) return;
  commit_now_ = false;
  deadline_.reset();
  rotation_wanted_.store(true);
  int idle = kIdle;
  if (!gate_.compare_exchange_strong(idle, kRotating)) return;  // the writer rotates at its entry's end
  rotation_wanted_.store(false);
  Rotate();
  gate_.store(kIdle);
}

void LmdbBackend::CommitSealed() {
  Buffers batch;
  std::shared_ptr<LmdbEnv> env;
  std::shared_ptr<OnlineCopy> copy;
  {
    absl::MutexLock lock(&mutex_);
    if (!MayCommit()) return;
    const uint64_t log_end = log_end_.load();
    for (const std::shared_ptr<WriteBuffer>& buffer : sealed_) {
      if (batch.size() == kBuffersInCommit || buffer->index() > log_end) break;
      batch.push_back(buffer);
    }
    env = state_->env;
    copy = copy_;
  }
  const auto write = [&] {
    KVORUM_RETURN_IF_ERROR(Write(*env, batch));
    return options_.durable_at_close ? env->WriteOut(WaitFor::kNothing) : absl::OkStatus();
  };
  committing_since_.store(SystemClock().Now(), std::memory_order_relaxed);
  const absl::Status status = copy == nullptr ? write() : copy->Commit(write, batch);
  committing_since_.store(MonotonicTime(), std::memory_order_relaxed);
  if (!status.ok()) {
    // A damaged list of free pages can look like a lack of room or of memory.
    const absl::Status file = absl::IsDataLoss(status) ? status : CheckFile(env->data_path()).status();
    return Fail(absl::IsDataLoss(file) ? file : status);
  }
  UpdateSizes(*env);

  std::vector<Done> waiters;
  uint64_t bytes = 0;
  {
    absl::MutexLock lock(&mutex_);
    sealed_.erase(sealed_.begin(), sealed_.begin() + batch.size());
    auto state = std::make_shared<DatabaseState>(*state_);
    state->buffers.erase(state->buffers.begin(), state->buffers.begin() + batch.size());
    current_state_.store(state.get(), std::memory_order_release);
    state_ = std::move(state);
    for (const auto& buffer : batch) {
      bytes += buffer->bytes();
      std::move(buffer->waiters.begin(), buffer->waiters.end(), std::back_inserter(waiters));
      buffer->waiters.clear();
    }
    buffered_bytes_.fetch_sub(bytes, std::memory_order_relaxed);
    space_.SignalAll();
  }
  std::move(batch.begin(), batch.end(), std::back_inserter(retired_buffers_));
  for (Done& done : waiters) done(absl::OkStatus());
}

absl::Status LmdbBackend::Write(LmdbEnv& env, const Buffers& batch) {
  if (std::all_of(batch.begin(), batch.end(), [](const auto& buffer) { return buffer->unchanged(); })) {
    return absl::OkStatus();
  }
  const MonotonicTime start = SystemClock().Now();
  KVORUM_RETURN_IF_ERROR(CheckPagesToChange(env, batch));
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, env.BeginWrite());
  absl::Cleanup abort = [&] { mdb_txn_abort(txn); };
  MonotonicTime last = start;
  std::chrono::nanoseconds deleting{0};
  bool in_deletions = false;
  // Deletions stand together in a buffer: the clock is read where a run of them begins and ends.
  const auto switch_to = [&](bool deletions) {
    if (deletions == in_deletions) return;
    const MonotonicTime now = SystemClock().Now();
    if (in_deletions) deleting += now - last;
    last = now;
    in_deletions = deletions;
  };
  Yielder yielder;
  for (const auto& buffer : batch) {
    KVORUM_RETURN_IF_ERROR(buffer->ForEachChange([&](const BufferedChange& change) {
      yielder.Step();
      switch_to(!change.value);
      // Compressing takes its time, which must not look like a disk that is stuck.
      if (options_.compression == true && change.value && change.value->size() >= Compressor::kLeastBytes)
        committing_since_.store(SystemClock().Now(), std::memory_order_relaxed);
      const Table table = env.TableOf(txn, change.bucket);
      if (!change.value) return DeleteRecord(table, change.key);
      return PutRecord(table, change.key, *change.value,
                       change.appended ? Place::kBehindAll : Place::kAnywhere);
    }));
  }
  switch_to(false);
  const MonotonicTime written = SystemClock().Now();
  std::move(abort).Cancel();
  KVORUM_RETURN_IF_ERROR(env.CommitWrite(txn));
  const MonotonicTime end = SystemClock().Now();
  metrics_.commit_rebalance.Observe(deleting);
  metrics_.commit_spill.Observe(written - start - deleting);
  metrics_.commit_write.Observe(end - written);
  metrics_.commit.Observe(end - start);
  return absl::OkStatus();
}

void LmdbBackend::Fail(absl::Status status) {
  KVORUM_LOG(*options_.logger, kError, "failed to commit backend", {"error", status.ToString()});
  std::vector<Done> waiters;
  {
    absl::MutexLock lock(&mutex_);
    failure_ = status;
    for (const auto& buffer : state_->buffers) {
      std::move(buffer->waiters.begin(), buffer->waiters.end(), std::back_inserter(waiters));
      buffer->waiters.clear();
    }
    space_.SignalAll();
  }
  for (Done& done : waiters) done(status);
  if (options_.on_failure) options_.on_failure(status);
}

void LmdbBackend::LockNewPages(LmdbEnv& env) {
  if (!options_.lock_in_memory || lock_failed_) return;
  const absl::Status locked = env.LockInMemory();
  if (locked.ok()) return;
  lock_failed_ = true;
  KVORUM_LOG(*options_.logger, kWarn, "the database is larger than the memory that may be locked",
             {"error", std::string(locked.message())});
}

void LmdbBackend::UpdateSizes(LmdbEnv& env) {
  LockNewPages(env);
  const absl::StatusOr<Sizes> sizes = env.ReadSizes();
  if (!sizes.ok()) {
    KVORUM_LOG(*options_.logger, kWarn, "failed to read backend sizes", {"error", sizes.status().ToString()});
    return;
  }
  TakeSizes(*sizes);
}

void LmdbBackend::TakeSizes(const Sizes& sizes) {
  total_bytes_.store(sizes.total_bytes, std::memory_order_relaxed);
  in_use_bytes_.store(sizes.in_use_bytes, std::memory_order_relaxed);
  uncounted_bytes_.store(sizes.uncounted_bytes, std::memory_order_relaxed);
  metrics_.total_bytes.Set(sizes.total_bytes);
  metrics_.in_use_bytes.Set(sizes.in_use_bytes);
}

void LmdbBackend::Reap() {
  {
    absl::MutexLock lock(&mutex_);
    reap_ = false;
  }
  // What is retired is in no new view: a count of one cannot rise again.
  std::erase_if(retired_buffers_, [](const auto& buffer) { return buffer.use_count() == 1; });
  for (std::shared_ptr<LmdbEnv>& env : retired_envs_) {
    if (env.use_count() == 1) Discard(std::exchange(env, nullptr));
  }
  std::erase(retired_envs_, nullptr);
}

void LmdbBackend::RunCalls() {
  std::deque<absl::AnyInvocable<void()>> calls;
  {
    absl::MutexLock lock(&mutex_);
    calls.swap(calls_);
  }
  for (auto& call : calls) call();
}

}  // namespace kvorum::backend
