#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/synchronization/notification.h"
#include "backend/backend_format.h"
#include "backend/database_builder.h"
#include "backend/lmdb_backend_impl.h"
#include "base/check.h"
#include "base/status.h"

namespace kvorum::backend {
namespace {

/// Whether `content` says that it is the database at this position.
bool IsAt(ReadView& content, AppliedPosition position) {
  const auto says = [&](std::string_view key, uint64_t number) {
    const auto value = content.Get(Bucket::kMeta, key);
    return value.ok() && *value && **value == BigEndian64(number).view();
  };
  return says(kConsistentIndexKey, position.index) && says(kTermKey, position.term);
}

/// Puts the file that `content` is into `directory`, under a second name. False where it has to be copied.
bool TakeFile(ReadView& content, AppliedPosition position, const std::string& directory) {
  if (content.file().empty() || !IsAt(content, position)) return false;
  std::error_code error;
  std::filesystem::create_hard_link(content.file(), fmt::format("{}/{}", directory, kDataFile), error);
  return !error;  // it lies on another disk, or on one that knows no such names
}

}  // namespace

void LmdbBackend::Replace(std::unique_ptr<ReadView> content, AppliedPosition position, Done done) {
  absl::MutexLock lock(&mutex_);
  if (absl::Status status = StatusForRewrite(); !status.ok()) return Refuse(status, std::move(done));
  if (copy_ != nullptr) copy_->Cancel();  // of what is about to go
  PostRewrite([this, content = std::move(content), position, done = std::move(done)]() mutable {
    const MonotonicTime start = SystemClock().Now();
    const absl::Status status = RunReplace(*content, position);
    content.reset();
    if (status.ok()) {
      KVORUM_LOG(*options_.logger, kInfo, "replaced the database", {"path", options_.directory},
                 {"applied-index", position.index}, {"current-db-size-bytes", sizes().total_bytes},
                 {"took", std::chrono::nanoseconds(SystemClock().Now() - start)});
    } else {
      KVORUM_LOG(*options_.logger, kError, "failed to replace the database", {"path", options_.directory},
                 {"error", status.ToString()});
    }
    done(status);
  });
}

absl::Status LmdbBackend::RunReplace(ReadView& content, AppliedPosition position) {
  // What still waits to be committed goes first: should the disk become full now, no commit fails, for there
  // is none meanwhile.
  absl::Status committed;
  absl::Notification done;
  Commit([&](absl::Status status) {
    committed = std::move(status);
    done.Notify();
  });
  done.WaitForNotification();
  KVORUM_RETURN_IF_ERROR(committed);

  KVORUM_ASSIGN_OR_RETURN(const std::string directory, MakeDirectoryForNewDatabase());
  const absl::Cleanup remove = [&] { PosixEnv().RemoveTree(directory).IgnoreError(); };
  std::shared_ptr<LmdbEnv> env;
  if (options_.takes_files && TakeFile(content, position, directory)) {
    KVORUM_ASSIGN_OR_RETURN(env, LmdbEnv::Open(directory, options_.map_size_bytes, Durability::kOnSync));
    if (options_.compression == true) env->compression().TurnOn();
  } else {
    KVORUM_ASSIGN_OR_RETURN(env, Copy(content, position, directory));
  }
  KVORUM_ASSIGN_OR_RETURN(std::string last_key, env->LastKey());

  absl::Status taken;
  RunOnCommitter([&] { taken = TakeReplacement(std::move(env), std::move(last_key), position); });
  return taken;
}

absl::StatusOr<std::shared_ptr<LmdbEnv>> LmdbBackend::Copy(ReadView& content, AppliedPosition position,
                                                           const std::string& directory) {
  KVORUM_ASSIGN_OR_RETURN(const auto builder,
                          DatabaseBuilder::Create(directory, options_.map_size_bytes,
                                                  options_.replace_step_bytes, options_.compression == true));
  const auto may_go_on = [this] {
    absl::MutexLock lock(&mutex_);
    return StatusForRewrite();
  };
  for (size_t i = 0; i < kBucketCount; ++i) {
    const auto bucket = static_cast<Bucket>(i);
    absl::Status status = may_go_on();
    KVORUM_RETURN_IF_ERROR(status);
    uint64_t records = 0;
    const absl::Status scanned =
        content.Scan(bucket, "", "", [&](std::string_view key, std::string_view value) {
          status = builder->Put(bucket, key, value);
          if (status.ok() && ++records % 1024 == 0) status = may_go_on();
          return status.ok();
        });
    KVORUM_RETURN_IF_ERROR(status);
    KVORUM_RETURN_IF_ERROR(scanned);
  }
  return builder->Finish(position);
}

absl::Status LmdbBackend::TakeReplacement(std::shared_ptr<LmdbEnv> env, std::string last_key,
                                          AppliedPosition position) {
  {
    absl::MutexLock lock(&mutex_);
    KVORUM_RETURN_IF_ERROR(failure_);
    KVORUM_CHECK(gate_.load() == kIdle, "an entry while the database is replaced");
    for (const auto& buffer : state_->buffers) {
      KVORUM_CHECK(buffer->unchanged(), "a write while the database is replaced");
    }
  }
  KVORUM_RETURN_IF_ERROR(MoveIntoPlace(*env));
  {
    absl::MutexLock lock(&mutex_);
    retired_envs_.push_back(state_->env);
    auto state = std::make_shared<DatabaseState>(*state_);
    state->env = env;
    // Which keys are above all others is another question now.
    auto active = std::make_shared<WriteBuffer>(std::move(last_key));
    active->waiters = std::move(state->buffers.back()->waiters);
    state->buffers.back() = std::move(active);
    active_ = state->buffers.back().get();
    counted_bytes_ = 0;
    current_state_.store(state.get(), std::memory_order_release);
    state_ = std::move(state);
    SetApplied(position);
  }
  UpdateSizes(*env);
  return absl::OkStatus();
}

}  // namespace kvorum::backend
