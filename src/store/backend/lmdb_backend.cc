#include "store/backend/lmdb_backend.h"

#include <linux/magic.h>
#include <sys/vfs.h>

#include <functional>
#include <utility>

#include "base/env.h"
#include "base/status.h"
#include "base/vital_metrics.h"
#include "fmt/format.h"
#include "store/backend/backend_format.h"
#include "store/backend/backlog.h"
#include "store/backend/committer.h"
#include "store/backend/compression_choice.h"
#include "store/backend/rewriter.h"

namespace kvorum::backend {
namespace {

LmdbOptions WithMetrics(LmdbOptions options, metrics::Registry* fallback) {
  if (options.metrics == nullptr) options.metrics = fallback;
  return options;
}

class LmdbCompression final : public RecordCompression {
 public:
  LmdbCompression(const LmdbOptions* options, Backlog* backlog, Rewriter* rewriter, metrics::Gauge* gauge)
      : options_(*options), backlog_(*backlog), rewriter_(*rewriter), gauge_(*gauge) {
    gauge_.Set(backlog_.compresses() ? 1 : 0);
  }

  bool is_enabled() const override { return backlog_.compresses(); }
  void SetEnabled(std::optional<bool> is_on) override {
    backlog_.SetCompression(ShouldCompress(
        {.setting = is_on, .was_compressed = options_.compression == true || has_compressed_records()}));
    gauge_.Set(is_enabled() ? 1 : 0);
  }
  bool uses_dictionaries() const override { return backlog_.uses_dictionaries(); }
  void SetUsesDictionaries(bool uses) override { backlog_.SetUsesDictionaries(uses); }
  bool has_compressed_records() const override { return backlog_.env()->compression().is_used(); }
  NewestDictionary newest_dictionary() const override {
    return backlog_.env()->compression().dictionaries().newest();
  }
  void Offer(const Bytes& entry, const compression::SharedValues& values) override {
    backlog_.Offer({.entry = entry, .values = values});
  }

  /// Defragments a file that many changes of the workload have filled with old dictionaries. The rewriter
  /// logs the outcome.
  void AfterEntry(uint64_t index) {
    constexpr uint64_t kEntriesPerCheck = 256;
    if (index % kEntriesPerCheck != 0 || options_.durable_at_close ||
        !backlog_.env()->compression().dictionaries().has_overflowed() || !is_enabled() ||
        !uses_dictionaries() || SystemClock().Now() < next_dictionary_renewal_)
      return;
    next_dictionary_renewal_ = SystemClock().Now() + std::chrono::hours(1);
    KVORUM_LOG(*options_.logger, kInfo, "the database has no room for another compression dictionary");
    rewriter_.Defragment([](const absl::Status&) {});
  }

 private:
  const LmdbOptions& options_;
  Backlog& backlog_;
  Rewriter& rewriter_;
  metrics::Gauge& gauge_;
  MonotonicTime next_dictionary_renewal_ = MonotonicTime::min();  // of the writer
};

class LmdbWalMark final : public CompressedWalMark {
 public:
  LmdbWalMark(Backlog* backlog, Committer* committer) : backlog_(*backlog), committer_(*committer) {}

  bool is_set() const override { return backlog_.env()->compression().marks_wal(); }
  void Set(bool is_marked, Backlog::Done done) override {
    committer_.MarkCompressedWal(is_marked, std::move(done));
  }

 private:
  Backlog& backlog_;
  Committer& committer_;
};

/// Writes wait in the Backlog until the Committer moves them into the file, which the Rewriter may replace.
class LmdbBackend final : public Backend {
 public:
  using Done = Backlog::Done;

  LmdbBackend(LmdbOptions options, std::unique_ptr<FileLock> lock, std::shared_ptr<LmdbEnv> env,
              std::string last_key, AppliedPosition applied, const Sizes& sizes)
      : options_(WithMetrics(std::move(options), &own_metrics_)),
        lock_(std::move(lock)),
        backlog_(&options_, std::move(env), std::move(last_key), applied),
        committer_(&options_, &backlog_, sizes, std::bind_front(&Rewriter::Discard, &rewriter_)),
        rewriter_(&options_, &backlog_, &committer_) {}
  ~LmdbBackend() override {
    if (committer_.is_running()) LmdbBackend::Close().IgnoreError();
  }

  void BeginEntry() override { backlog_.BeginEntry(); }
  void EndEntry(AppliedPosition position) override {
    backlog_.EndEntry(position);
    compression_.AfterEntry(position.index);
  }
  void PutPack(const RecordPack& pack) override {
    if (!backlog_.AppendPack(pack)) Backend::PutPack(pack);
  }
  void Put(Bucket bucket, std::string_view key, Bytes value) override {
    backlog_.Put(bucket, key, std::move(value));
  }
  void Delete(Bucket bucket, std::string_view key) override { backlog_.Delete(bucket, key); }
  bool HasRoom() const override { return backlog_.bytes() < options_.buffer_limit_bytes.value() / 2; }
  std::unique_ptr<ReadView> NewReadView() override { return backlog_.NewReadView(); }
  void LogReaches(uint64_t index) override { backlog_.LogReaches(index); }
  AppliedPosition applied() const override { return backlog_.applied(); }
  void Commit(Done done) override { backlog_.Commit(std::move(done)); }
  void ReportCorruption(const absl::Status& damage) override { backlog_.ReportCorruption(damage); }

  std::optional<MonotonicTime> committing_since() const override { return committer_.committing_since(); }
  Sizes sizes() const override { return committer_.sizes(); }

  void Replace(std::unique_ptr<ReadView> content, AppliedPosition position, Done done) override {
    rewriter_.Replace(std::move(content), position, std::move(done));
  }
  void Defragment(Done done) override { rewriter_.Defragment(std::move(done)); }
  void SetQuota(StoredBytes quota) override { rewriter_.SetQuota(quota); }

  RecordCompression& compression() const override { return compression_; }
  CompressedWalMark& compressed_wal_mark() const override { return wal_mark_; }

  absl::Status failure() const override { return backlog_.failure(); }
  absl::Status FindFile() const override { return committer_.FindFile(); }
  absl::Status Close() override {
    rewriter_.Stop();
    absl::Status status = committer_.Stop();
    lock_.reset();
    return status;
  }

 private:
  metrics::Registry own_metrics_;
  const LmdbOptions options_;
  metrics::Gauge& compresses_ = options_.metrics->NewGauge(
      metrics::vital::kCompresses, "1 if values are compressed in the database, else 0.");
  std::unique_ptr<FileLock> lock_;  // until closed
  Backlog backlog_;
  Committer committer_;
  Rewriter rewriter_;
  mutable LmdbCompression compression_{&options_, &backlog_, &rewriter_, &compresses_};
  mutable LmdbWalMark wal_mark_{&backlog_, &committer_};
};

/// Makes the database in a directory of its own and moves it into place, so that a half-made one is never
/// taken for a damaged one.
absl::Status CreateInPlace(const std::string& directory) {
  Env& files = PosixEnv();
  const std::string fresh = fmt::format("{}/{}", directory, kNewDatabaseDirectory);
  KVORUM_RETURN_IF_ERROR(files.CreateDirectories(fresh));
  KVORUM_RETURN_IF_ERROR(LmdbEnv::Create(fresh));
  KVORUM_RETURN_IF_ERROR(
      files.Rename(fmt::format("{}/{}", fresh, kDataFile), fmt::format("{}/{}", directory, kDataFile)));
  KVORUM_RETURN_IF_ERROR(files.RemoveTree(fresh));
  KVORUM_RETURN_IF_ERROR(files.SyncDirectory(directory));
  return files.SyncDirectory(directory + "/..");
}

void WarnOfRemoteDisk(const std::string& path, Logger& logger) {
  struct statfs disk{};
  if (::statfs(path.c_str(), &disk) != 0) return;
  constexpr uint32_t kFuseMagic = 0x65735546;  // older kernel headers have no FUSE_SUPER_MAGIC
  constexpr uint32_t kRemote[] = {NFS_SUPER_MAGIC,  CIFS_SUPER_MAGIC, SMB2_SUPER_MAGIC,
                                  CEPH_SUPER_MAGIC, V9FS_MAGIC,       kFuseMagic};
  if (std::ranges::count(kRemote, static_cast<uint32_t>(disk.f_type)) == 0) return;
  KVORUM_LOG(logger, kWarn,
             "the database is on a remote or FUSE file system, where LMDB's memory map and locks are "
             "unreliable; use a local disk or a block device",
             {"path", path});
}

}  // namespace

absl::StatusOr<std::unique_ptr<Backend>> OpenLmdbBackend(LmdbOptions options) {
  Env& files = PosixEnv();
  const std::string& directory = options.directory;
  const MonotonicTime start = SystemClock().Now();
  KVORUM_RETURN_IF_ERROR(files.CreateDirectories(directory));
  const std::string lock_path = fmt::format("{}/{}", directory, kOwnerLockFile);
  const bool lock_is_new = !files.Exists(lock_path).value_or(true);
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<FileLock> lock, files.LockFile(lock_path));

  const std::string path = fmt::format("{}/{}", directory, kDataFile);
  KVORUM_ASSIGN_OR_RETURN(const bool exists, files.Exists(path));
  if (exists) {
    const absl::Status valid = LmdbEnv::Validate(directory);
    if (!valid.ok()) {
      // Leave a directory that is not ours as it was.
      if (lock_is_new) files.RemoveFile(lock_path).IgnoreError();
      return valid;
    }
  }
  KVORUM_RETURN_IF_ERROR(files.RemoveTree(fmt::format("{}/{}", directory, kNewDatabaseDirectory)));
  if (!exists) KVORUM_RETURN_IF_ERROR(CreateInPlace(directory));
  WarnOfRemoteDisk(path, *options.logger);
  KVORUM_ASSIGN_OR_RETURN(const uint64_t file_bytes, files.FileSize(path));
  if (file_bytes > options.map_size_bytes) {
    // LMDB would map just the file, and fail at the first commit: not even a compaction could shrink it.
    KVORUM_LOG(*options.logger, kWarn,
               "the database is larger than the memory map for its quota; using a larger map", {"path", path},
               {"file-bytes", file_bytes}, {"map-bytes", options.map_size_bytes});
    options.map_size_bytes = 2 * file_bytes;
  }

  KVORUM_ASSIGN_OR_RETURN(
      auto env, LmdbEnv::Open(directory, options.map_size_bytes,
                              options.durable_at_close ? Durability::kOnSync : Durability::kEachCommit));
  const bool compresses =
      ShouldCompress({.requested = options.compression, .was_compressed = env->compression().is_used()});
  options.compression = compresses;
  if (options.lock_in_memory) KVORUM_RETURN_IF_ERROR(env->LockInMemory());
  KVORUM_ASSIGN_OR_RETURN(const AppliedPosition applied, env->ReadPosition());
  KVORUM_ASSIGN_OR_RETURN(std::string last_key, env->LastKey());
  KVORUM_ASSIGN_OR_RETURN(const Sizes sizes, env->ReadSizes());
  KVORUM_LOG(*options.logger, kInfo, "opened backend db", {"path", env->data_path()},
             {"compression", compresses}, {"took", std::chrono::nanoseconds(SystemClock().Now() - start)});
  return std::make_unique<LmdbBackend>(std::move(options), std::move(lock), std::move(env),
                                       std::move(last_key), applied, sizes);
}

}  // namespace kvorum::backend
