#include "store/backend/rewriter.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/synchronization/notification.h"
#include "base/env.h"
#include "base/status.h"
#include "fmt/format.h"
#include "store/backend/backend_format.h"
#include "store/backend/database_builder.h"
#include "store/backend/frame_pipeline.h"

namespace kvorum::backend {
namespace {

/// Whether the applied position of `content` is `position`.
bool IsAt(ReadView& content, AppliedPosition position) {
  const auto has_number = [&](std::string_view key, uint64_t number) {
    const auto value = content.Get(Bucket::kMeta, key);
    return value.ok() && *value && **value == BigEndian64(number).view();
  };
  return has_number(kConsistentIndexKey, position.index) && has_number(kTermKey, position.term);
}

/// Hard-links the file of `content` into `directory`. Returns false if the content has to be copied.
bool LinkFile(ReadView& content, AppliedPosition position, const std::string& directory) {
  if (content.file().empty() || !IsAt(content, position)) return false;
  std::error_code error;
  std::filesystem::create_hard_link(content.file(), fmt::format("{}/{}", directory, kDataFile), error);
  return !error;  // fails across file systems, and on those without hard links
}

/// A defragmented member refuses the older dictionaries of a snapshot, so the received file may be many times
/// larger than the sender's. A copy gets dictionaries of its own, but needs disk space.
bool IsWorthRecompressing(ReadView& content, const NewestDictionary& own, const Sizes& sizes) {
  std::error_code error;
  const uintmax_t bytes = std::filesystem::file_size(content.file(), error);
  return own.min_epoch != 0 && !error &&
         std::cmp_greater(bytes, sizes.packed_bytes() + sizes.packed_bytes() / 4) &&
         std::filesystem::space(content.file(), error).available > 2 * bytes;
}

}  // namespace

Rewriter::Rewriter(const LmdbOptions* options, Backlog* backlog, Committer* committer)
    : options_(*options),
      backlog_(*backlog),
      committer_(*committer),
      defragment_duration_(
          options->metrics->NewHistogram("etcd_disk_backend_defrag_duration_seconds",
                                         "The latency distribution of backend defragmentation.", 0.1, 2, 13)),
      defragment_in_flight_(options->metrics->NewGauge(
          "etcd_disk_defrag_inflight",
          "Whether or not defrag is active on the member. 1 means active, 0 means not.")) {}

absl::Status Rewriter::MayRewrite() const {
  KVORUM_RETURN_IF_ERROR(backlog_.failure());
  return stopping_ ? absl::CancelledError("the database is being closed") : absl::OkStatus();
}

void Rewriter::Refuse(absl::Status status, Done done) {
  backlog_.Post([done = std::move(done), status = std::move(status)]() mutable { done(status); });
}

void Rewriter::Post(absl::AnyInvocable<void()> rewrite) {
  ++rewrites_;
  if (thread_ == nullptr) thread_ = std::make_unique<ThreadExecutor>("kv-defrag");
  thread_->Post([this, rewrite = std::move(rewrite)]() mutable {
    rewrite();
    const absl::MutexLock lock(&mutex_);
    --rewrites_;
    backlog_.Post([] {});  // the committer may find the old file unused now
  });
}

void Rewriter::Discard(std::shared_ptr<LmdbEnv> env) {
  const absl::MutexLock lock(&mutex_);
  if (stopping_) return;
  thread_->Post([this, env = std::move(env)] {
    env->CloseRemoved([this] {
      const absl::MutexLock lock(&mutex_);
      return stopping_ || rewrites_ > 0;
    });
  });
}

void Rewriter::Stop() {
  absl::ReleasableMutexLock lock(&mutex_);
  stopping_ = true;
  if (copy_ != nullptr) copy_->Cancel();
  const std::unique_ptr<ThreadExecutor> thread = std::move(thread_);
  lock.Release();
  if (thread != nullptr) thread->Stop();
}

absl::StatusOr<std::string> Rewriter::MakeDirectoryForNewDatabase() const {
  std::string directory = fmt::format("{}/{}", options_.directory, kNewDatabaseDirectory);
  KVORUM_RETURN_IF_ERROR(PosixEnv().RemoveTree(directory));
  KVORUM_RETURN_IF_ERROR(PosixEnv().CreateDirectories(directory));
  return directory;
}

void Rewriter::Defragment(Done done) {
  absl::MutexLock lock(&mutex_);
  if (absl::Status status = MayRewrite(); !status.ok()) return Refuse(status, std::move(done));
  waiting_.push_back(std::move(done));
  // A running copy may hold values that were compacted since, so later requests share another copy.
  if (!std::exchange(defragmenting_, true)) PostDefragmentation();
}

void Rewriter::PostDefragmentation() {
  Post([this, waiters = std::exchange(waiting_, {})]() mutable {
    const MonotonicTime start = SystemClock().Now();
    const Sizes before = committer_.sizes();
    KVORUM_LOG(*options_.logger, kInfo, "defragmenting", {"path", options_.directory},
               {"current-db-size-bytes", before.total_bytes},
               {"current-db-size-in-use-bytes", before.in_use_bytes});
    defragment_in_flight_.Set(1);
    const absl::Status status = RunDefragment();
    defragment_in_flight_.Set(0);
    const auto took = std::chrono::nanoseconds(SystemClock().Now() - start);
    if (status.ok()) {
      defragment_duration_.Observe(took);
      KVORUM_LOG(*options_.logger, kInfo, "finished defragmenting directory", {"path", options_.directory},
                 {"current-db-size-bytes-diff", committer_.sizes().total_bytes - before.total_bytes},
                 {"current-db-size-bytes", committer_.sizes().total_bytes}, {"took", took});
    } else {
      KVORUM_LOG(*options_.logger, kError, "failed to defragment", {"path", options_.directory},
                 {"error", status.ToString()});
      if (absl::IsDataLoss(status)) backlog_.ReportCorruption(status);
    }
    {
      absl::MutexLock lock(&mutex_);
      if (const absl::Status may = MayRewrite(); !may.ok()) {
        for (Done& done : std::exchange(waiting_, {})) Refuse(may, std::move(done));
      }
      defragmenting_ = !waiting_.empty();
      if (defragmenting_) PostDefragmentation();
    }
    for (Done& done : waiters) done(status);
  });
}

absl::StatusOr<uint64_t> Rewriter::CheckSpaceForCopy() const {
  constexpr uint64_t kMinSpareBytes = 2 << 20;
  // A copy that fills the disk would make the next commit fail, which is final.
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(options_.directory, error);
  auto live = static_cast<uint64_t>(std::max<int64_t>(committer_.sizes().packed_bytes(), 0));
  // The old dictionaries are not copied.
  const std::shared_ptr<LmdbEnv> env = backlog_.env();
  for (const compression::SharedDictionary& dictionary : env->compression().dictionaries().all())
    live -= std::min<uint64_t>(live, dictionary->content().size());
  // The margin is for concurrent writes, of which a small database's short copy sees few.
  const uint64_t needed = live + std::min(live / 8 + kMinSpareBytes, options_.buffer_limit_bytes.value());
  if (error || space.available >= needed) return needed - live;
  return absl::ResourceExhaustedError(
      fmt::format("defragment {}: {} bytes are free on the disk, {} are needed", options_.directory,
                  space.available, needed));
}

absl::Status Rewriter::CheckQuota(LmdbEnv& copy) const {
  const StoredBytes quota = quota_.load();
  if (quota <= StoredBytes(0) || !backlog_.env()->compression().is_used()) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const Sizes before, backlog_.env()->ReadSizes());
  KVORUM_ASSIGN_OR_RETURN(const Sizes after, copy.ReadSizes());
  const bool did_fit = StoredBytes(before.in_use_bytes) < quota;
  if (StoredBytes(after.in_use_bytes) < quota || (!did_fit && after.in_use_bytes <= before.total_bytes))
    return absl::OkStatus();
  return absl::ResourceExhaustedError(
      fmt::format("defragment {}: the database would grow to {} bytes, which exceeds the quota of {}, and "
                  "was left as it is. Raise the quota{}",
                  options_.directory, after.in_use_bytes, quota,
                  backlog_.compresses() ? "" : ", or turn compression on again"));
}

absl::StatusOr<DictionaryPlan> Rewriter::PlanDictionaries(ReadView* content) {
  // While dictionaries are off, values that had one still get one, or the copy could exceed the quota.
  // `content` does not show which of its values had one.
  DictionaryPlanner planner(backlog_.compresses(), content != nullptr || backlog_.uses_dictionaries(),
                            /*may_keep_frames=*/content == nullptr);
  for (bool has_more = true; has_more;) {
    // A long-lived view would keep the database from reusing its free pages.
    KVORUM_ASSIGN_OR_RETURN(has_more, planner.Step(content != nullptr ? *content : *backlog_.NewReadView()));
    const absl::MutexLock lock(&mutex_);
    KVORUM_RETURN_IF_ERROR(MayRewrite());
  }
  return planner.Finish();
}

absl::Status Rewriter::RunDefragment() {
  KVORUM_ASSIGN_OR_RETURN(const uint64_t spare_bytes, CheckSpaceForCopy());
  KVORUM_ASSIGN_OR_RETURN(DictionaryPlan plan, PlanDictionaries(nullptr));
  KVORUM_ASSIGN_OR_RETURN(const std::string directory, MakeDirectoryForNewDatabase());
  const absl::Cleanup remove = [&] { PosixEnv().RemoveTree(directory).IgnoreError(); };
  KVORUM_ASSIGN_OR_RETURN(const auto copy,
                          OnlineCopy::Start(backlog_.env(), directory, options_.map_size_bytes));
  copy->target()->compression().Turn(backlog_.compresses());
  copy->target()->compression().SetUsesDictionaries(backlog_.uses_dictionaries());
  copy->target()->compression().Follow(std::move(plan));
  {
    const absl::MutexLock lock(&mutex_);
    copy_ = copy.get();
    if (stopping_ || rewrites_ > 1) copy_->Cancel();
  }
  // A commit that has begun without the copy ends before the first step sees anything.
  committer_.MirrorTo(copy);
  absl::Status copied = copy->Run(spare_bytes);
  {
    const absl::MutexLock lock(&mutex_);
    copy_ = nullptr;
  }
  if (copied.ok()) return committer_.TakeCopy([this](LmdbEnv& target) { return CheckQuota(target); });
  committer_.MirrorTo(nullptr);
  return copied;
}

void Rewriter::Replace(std::unique_ptr<ReadView> content, AppliedPosition position, Done done) {
  absl::MutexLock lock(&mutex_);
  if (absl::Status status = MayRewrite(); !status.ok()) return Refuse(status, std::move(done));
  if (copy_ != nullptr) copy_->Cancel();  // its source is about to be replaced
  Post([this, content = std::move(content), position, done = std::move(done)]() mutable {
    const MonotonicTime start = SystemClock().Now();
    const absl::Status status = RunReplace(*content, position);
    content.reset();
    if (status.ok()) {
      KVORUM_LOG(*options_.logger, kInfo, "replaced the database", {"path", options_.directory},
                 {"applied-index", position.index}, {"current-db-size-bytes", committer_.sizes().total_bytes},
                 {"took", std::chrono::nanoseconds(SystemClock().Now() - start)});
    } else {
      KVORUM_LOG(*options_.logger, kError, "failed to replace the database", {"path", options_.directory},
                 {"error", status.ToString()});
    }
    done(status);
  });
}

absl::Status Rewriter::RunReplace(ReadView& content, AppliedPosition position) {
  // Commit the backlog first, so that no commit can fail if the copy fills the disk.
  absl::Status committed;
  absl::Notification done;
  backlog_.Commit([&](absl::Status status) {
    committed = std::move(status);
    done.Notify();
  });
  done.WaitForNotification();
  KVORUM_RETURN_IF_ERROR(committed);

  KVORUM_ASSIGN_OR_RETURN(const std::string directory, MakeDirectoryForNewDatabase());
  const absl::Cleanup remove = [&] { PosixEnv().RemoveTree(directory).IgnoreError(); };
  std::shared_ptr<LmdbEnv> env;
  const bool recompresses =
      backlog_.compresses() &&
      IsWorthRecompressing(content, backlog_.env()->compression().dictionaries().newest(),
                           committer_.sizes());
  if (options_.takes_files && !recompresses && LinkFile(content, position, directory)) {
    KVORUM_ASSIGN_OR_RETURN(env, LmdbEnv::Open(directory, options_.map_size_bytes, Durability::kOnSync));
  } else {
    KVORUM_ASSIGN_OR_RETURN(env, Copy(content, position, directory));
  }
  return committer_.TakeReplacement(std::move(env), position);
}

absl::StatusOr<std::shared_ptr<LmdbEnv>> Rewriter::Copy(ReadView& content, AppliedPosition position,
                                                        const std::string& directory) {
  KVORUM_ASSIGN_OR_RETURN(const auto builder,
                          DatabaseBuilder::Create(directory, options_.map_size_bytes,
                                                  options_.replace_step_bytes, backlog_.compresses()));
  KVORUM_ASSIGN_OR_RETURN(DictionaryPlan plan, PlanDictionaries(&content));
  FramePipeline keys(
      plan, options_.replace_threads,
      [&builder](std::string_view key, std::string_view record, const compression::CompressedValue* offered) {
        return builder->Put(Bucket::kKey, key, record, offered);
      });
  builder->Follow(std::move(plan));
  const auto may_continue = [this] {
    absl::MutexLock lock(&mutex_);
    return MayRewrite();
  };
  for (size_t i = 0; i < kBucketCount; ++i) {
    const auto bucket = static_cast<Bucket>(i);
    absl::Status status = may_continue();
    KVORUM_RETURN_IF_ERROR(status);
    uint64_t records = 0;
    const absl::Status scanned =
        content.Scan(bucket, "", "", [&](std::string_view key, std::string_view value) {
          status = bucket == Bucket::kKey ? keys.Add(key, value) : builder->Put(bucket, key, value);
          if (status.ok() && ++records % 1024 == 0) status = may_continue();
          return status.ok();
        });
    KVORUM_RETURN_IF_ERROR(status);
    KVORUM_RETURN_IF_ERROR(scanned);
    KVORUM_RETURN_IF_ERROR(keys.Finish());
  }
  return builder->Finish(position);
}

}  // namespace kvorum::backend
