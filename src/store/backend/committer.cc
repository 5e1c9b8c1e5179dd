#include "store/backend/committer.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/synchronization/notification.h"
#include "base/env.h"
#include "base/status.h"
#include "base/this_thread.h"
#include "base/vital_metrics.h"
#include "base/yielder.h"
#include "fmt/format.h"
#include "store/backend/backend_format.h"
#include "store/backend/file_check.h"

namespace kvorum::backend {
namespace {

/// Buffers that one commit takes when several wait: enough to catch up with a slow disk, few enough that a
/// commit stays short.
constexpr size_t kBuffersInCommit = 4;
/// Of a value: copying them takes less than a microsecond, and compressing them a little more.
constexpr size_t kBytesPerStep = 256;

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

Committer::Metrics::Metrics(metrics::Registry& registry)
    : commit(registry.NewHistogram(metrics::vital::kCommits,
                                   "The latency distributions of commit called by backend.", 0.001, 2, 14)),
      commit_rebalance(registry.NewHistogram(
          "etcd_debugging_disk_backend_commit_rebalance_duration_seconds",
          "The latency distributions of removing records in a backend commit.", 0.001, 2, 14)),
      commit_spill(registry.NewHistogram("etcd_debugging_disk_backend_commit_spill_duration_seconds",
                                         "The latency distributions of adding records in a backend commit.",
                                         0.001, 2, 14)),
      commit_write(registry.NewHistogram(
          "etcd_debugging_disk_backend_commit_write_duration_seconds",
          "The latency distributions of writing and syncing in a backend commit.", 0.001, 2, 14)),
      total_bytes(registry.NewGauge("etcd_mvcc_db_total_size_in_bytes",
                                    "Total size of the underlying database physically allocated in bytes.")),
      in_use_bytes(registry.NewGauge("etcd_mvcc_db_total_size_in_use_in_bytes",
                                     "Total size of the underlying database logically in use in bytes.")) {}

Committer::Committer(const LmdbOptions* options, Backlog* backlog, const Sizes& sizes, Discard discard)
    : options_(*options), backlog_(*backlog), discard_(std::move(discard)), metrics_(*options->metrics) {
  TakeSizes(sizes);
  thread_ = std::thread([this] { Run(); });
}

absl::Status Committer::Stop() {
  backlog_.Close();
  thread_.join();
  retired_buffers_.clear();
  retired_envs_.clear();
  const std::shared_ptr<LmdbEnv> env = backlog_.Release();
  absl::Status status = backlog_.failure();
  if (options_.durable_at_close) status.Update(env->Sync());
  return status;
}

void Committer::Run() {
  BeginThread("kv-commit");
  while (auto calls = backlog_.WaitForWork()) {
    for (Backlog::Call& call : *calls) call();
    CommitSealed();
    Reap();
  }
}

void Committer::CommitSealed() {
  const Backlog::Buffers batch = backlog_.NextBatch(kBuffersInCommit);
  if (batch.empty()) return;
  const std::shared_ptr<LmdbEnv> env = backlog_.env();
  const auto write = [&] {
    KVORUM_RETURN_IF_ERROR(Write(*env, batch));
    return options_.durable_at_close ? env->WriteOut(WaitFor::kNothing) : absl::OkStatus();
  };
  committing_since_.store(SystemClock().Now(), std::memory_order_relaxed);
  const absl::Status status = copy_ == nullptr ? write() : copy_->Commit(write, batch);
  committing_since_.store(MonotonicTime(), std::memory_order_relaxed);
  if (!status.ok()) {
    // A damaged list of free pages can look like a lack of room or of memory.
    const absl::Status file = absl::IsDataLoss(status) ? status : CheckFile(env->data_path()).status();
    return Fail(absl::IsDataLoss(file) ? file : status);
  }
  UpdateSizes(*env);
  retired_buffers_.insert(retired_buffers_.end(), batch.begin(), batch.end());
  backlog_.Drop(batch);
}

absl::Status Committer::Write(LmdbEnv& env, const Backlog::Buffers& batch) {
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
  const bool compresses = backlog_.compresses();
  env.compression().Turn(compresses);
  env.compression().SetUsesDictionaries(backlog_.uses_dictionaries());
  Yielder yielder;
  for (const auto& buffer : batch) {
    KVORUM_RETURN_IF_ERROR(buffer->ForEachChange([&](const BufferedChange& change) {
      yielder.Step(1 + change.value.value_or("").size() / kBytesPerStep);
      switch_to(!change.value);
      // Compressing takes its time, which must not look like a disk that is stuck.
      if (compresses && change.value && change.value->size() >= Compressor::kLeastBytes)
        committing_since_.store(SystemClock().Now(), std::memory_order_relaxed);
      const Table table = env.TableOf(txn, change.bucket);
      if (!change.value) return DeleteRecord(table, change.key);
      return PutRecord(table, change.key, *change.value,
                       change.appended ? Place::kBehindAll : Place::kAnywhere, change.offered);
    }));
  }
  switch_to(false);
  const MonotonicTime written = SystemClock().Now();
  std::move(abort).Cancel();
  KVORUM_RETURN_IF_ERROR(env.CommitWrite(txn, Packing::kUnknown, *options_.logger));
  const MonotonicTime end = SystemClock().Now();
  metrics_.commit_rebalance.Observe(deleting);
  metrics_.commit_spill.Observe(written - start - deleting);
  metrics_.commit_write.Observe(end - written);
  metrics_.commit.Observe(end - start);
  return absl::OkStatus();
}

void Committer::Fail(const absl::Status& status) {
  KVORUM_LOG(*options_.logger, kError, "failed to commit backend", {"error", status.ToString()});
  backlog_.Fail(status);
  if (options_.on_failure) options_.on_failure(status);
}

absl::Status Committer::BetweenCommits(absl::FunctionRef<absl::Status()> call) const {
  absl::Status status;
  absl::Notification done;
  backlog_.Post([&] {
    status = call();
    done.Notify();
  });
  done.WaitForNotification();
  return status;
}

void Committer::MarkCompressedWal(bool is_marked, Backlog::Done done) {
  backlog_.Post([this, is_marked, done = std::move(done)]() mutable {
    if (const absl::Status failure = backlog_.failure(); !failure.ok()) return done(failure);
    const std::shared_ptr<LmdbEnv> env = backlog_.env();
    absl::Status marked = CheckPagesToChange(*env, {});
    if (marked.ok()) marked = env->MarkCompressedWal(is_marked);
    if (!marked.ok()) Fail(marked);
    done(marked);
  });
}

absl::Status Committer::FindFile() const {
  const std::string path = fmt::format("{}/{}", options_.directory, kDataFile);
  const auto look = [&] {
    KVORUM_RETURN_IF_ERROR(PosixEnv().FileSize(path).status());
    if (!backlog_.env()->IsSupplantedAt(path)) return absl::OkStatus();
    return absl::DataLossError(fmt::format("{} was replaced while this member was writing to it", path));
  };
  const absl::Status found = look();
  // It looks so, too, in the middle of a swap.
  return absl::IsDataLoss(found) ? BetweenCommits(look) : found;
}

void Committer::MirrorTo(std::shared_ptr<OnlineCopy> copy) {
  BetweenCommits([&] {
    std::swap(copy_, copy);  // the one before is closed by the caller's thread
    return absl::OkStatus();
  }).IgnoreError();
}

absl::Status Committer::TakeCopy(absl::FunctionRef<absl::Status(LmdbEnv&)> approve) {
  return BetweenCommits([&] {
    const std::shared_ptr<OnlineCopy> copy = std::exchange(copy_, nullptr);
    KVORUM_RETURN_IF_ERROR(copy->mirror_status());
    KVORUM_RETURN_IF_ERROR(approve(*copy->target()));
    KVORUM_RETURN_IF_ERROR(MoveIntoPlace(*copy->target()));
    retired_envs_.push_back(backlog_.SwitchFile(copy->target()));
    UpdateSizes(*copy->target());
    return absl::OkStatus();
  });
}

absl::Status Committer::TakeReplacement(std::shared_ptr<LmdbEnv> env, AppliedPosition position) {
  KVORUM_ASSIGN_OR_RETURN(std::string last_key, env->LastKey());
  return BetweenCommits([&] {
    KVORUM_RETURN_IF_ERROR(MoveIntoPlace(*env));
    retired_envs_.push_back(backlog_.SwitchContent(env, std::move(last_key), position));
    UpdateSizes(*env);
    return absl::OkStatus();
  });
}

absl::Status Committer::MoveIntoPlace(LmdbEnv& env) {
  KVORUM_RETURN_IF_ERROR(backlog_.failure());
  KVORUM_RETURN_IF_ERROR(env.MarkCompressedWal(backlog_.env()->compression().marks_wal()));
  if (!options_.durable_at_close) KVORUM_RETURN_IF_ERROR(env.BecomeDurable());
  Env& files = PosixEnv();
  const std::string from = fmt::format("{}/{}/", options_.directory, kNewDatabaseDirectory);
  const std::string to = fmt::format("{}/", options_.directory);
  KVORUM_RETURN_IF_ERROR(
      files.Rename(fmt::format("{}{}", from, kDataFile), fmt::format("{}{}", to, kDataFile)));
  // From here on there is no way back: commits to the old file would be lost, and a rename that is not
  // durable could bring it back after a power cut.
  absl::Status moved = files.SyncDirectory(options_.directory);
  if (!moved.ok()) {
    Fail(moved);
    return moved;
  }
  env.Moved(options_.directory);
  return absl::OkStatus();
}

void Committer::LockNewPages(LmdbEnv& env) {
  if (!options_.lock_in_memory || lock_failed_) return;
  const absl::Status locked = env.LockInMemory();
  if (locked.ok()) return;
  lock_failed_ = true;
  KVORUM_LOG(*options_.logger, kWarn, "the database is larger than the memory that may be locked",
             {"error", locked});
}

void Committer::UpdateSizes(LmdbEnv& env) {
  LockNewPages(env);
  const absl::StatusOr<Sizes> sizes = env.ReadSizes();
  if (!sizes.ok()) {
    KVORUM_LOG(*options_.logger, kWarn, "failed to read backend sizes", {"error", sizes.status().ToString()});
    return;
  }
  TakeSizes(*sizes);
}

void Committer::TakeSizes(const Sizes& sizes) {
  reclaimable_bytes_.store(sizes.reclaimable_bytes(), std::memory_order_relaxed);
  in_use_bytes_.store(sizes.in_use_bytes, std::memory_order_relaxed);
  other_bytes_.store(sizes.other_bytes, std::memory_order_relaxed);
  file_bytes_.store(sizes.file_bytes, std::memory_order_relaxed);
  free_bytes_.store(sizes.free_bytes, std::memory_order_relaxed);
  metrics_.total_bytes.Set(sizes.total_bytes);
  metrics_.in_use_bytes.Set(sizes.in_use_bytes);
}

Sizes Committer::sizes() const {
  const auto buffered = static_cast<int64_t>(backlog_.stored_bytes());
  const int64_t in_use = in_use_bytes_.load(std::memory_order_relaxed) + buffered;
  // The buffered records will fill free pages first.
  const int64_t reclaimable =
      std::max<int64_t>(reclaimable_bytes_.load(std::memory_order_relaxed) - buffered, 0);
  return {.total_bytes = in_use + reclaimable,
          .in_use_bytes = in_use,
          .other_bytes = other_bytes_.load(std::memory_order_relaxed),
          .buffered_bytes = buffered,
          .file_bytes = file_bytes_.load(std::memory_order_relaxed),
          .free_bytes = free_bytes_.load(std::memory_order_relaxed)};
}

std::optional<MonotonicTime> Committer::committing_since() const {
  const MonotonicTime since = committing_since_.load(std::memory_order_relaxed);
  return since == MonotonicTime() ? std::nullopt : std::optional(since);
}

void Committer::Reap() {
  // What is retired is in no new view: a count of one cannot rise again.
  std::erase_if(retired_buffers_, [](const auto& buffer) { return buffer.use_count() == 1; });
  for (std::shared_ptr<LmdbEnv>& env : retired_envs_) {
    if (env.use_count() == 1) discard_(std::exchange(env, nullptr));
  }
  std::erase(retired_envs_, nullptr);
}

}  // namespace kvorum::backend
