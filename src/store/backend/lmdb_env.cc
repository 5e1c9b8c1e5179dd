#include "store/backend/lmdb_env.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/env.h"
#include "base/memory_limit.h"
#include "base/removed_file.h"
#include "base/status.h"
#include "base/wrong_total.h"
#include "fmt/format.h"
#include "store/backend/backend_format.h"
#include "store/backend/file_check.h"
#include "store/backend/lmdb_format.h"
#include "store/backend/tree_pages.h"

namespace kvorum::backend {
namespace {

/// Views that may be open at a time; LMDB maps 64 bytes for each, and looks only at those ever used.
constexpr unsigned kMaxReaders = 65'536;
/// At least as long as LMDB makes the file of the readers.
constexpr off_t kLockFileBytes = off_t{64} * (kMaxReaders + 64);
constexpr mode_t kFileMode = 0600;
/// Where only few pages are read or written; address space.
constexpr uint64_t kSmallMapBytes = 1 << 20;
/// Every commit copies some pages, so even a new copy has about this much free space.
constexpr int64_t kWorkingBytes = 128 << 10;

std::string DataPath(const std::string& directory) { return fmt::format("{}/{}", directory, kDataFile); }

MDB_txn* TakeLast(std::vector<MDB_txn*>& txns) {
  MDB_txn* const last = txns.back();
  txns.pop_back();
  return last;
}

/// The table of readers is written through a map, where a full disk is a bus error: its space is made sure
/// before.
absl::Status ReserveLockFile(const std::string& directory) {
  const std::string path = fmt::format("{}/{}", directory, kLmdbLockFile);
  const int fd = ::open(path.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, kFileMode);
  if (fd < 0) return LmdbError(errno, "open", path);
  const absl::Cleanup close = [fd] { ::close(fd); };
  int error = 0;
  do {
    error = ::posix_fallocate(fd, 0, kLockFileBytes);
  } while (error == EINTR);
  return error == 0 ? absl::OkStatus() : LmdbError(error, "reserve", path);
}

absl::StatusOr<MDB_env*> OpenEnv(const std::string& directory, uint64_t map_size_bytes, unsigned flags) {
  if ((flags & MDB_NOLOCK) == 0) KVORUM_RETURN_IF_ERROR(ReserveLockFile(directory));
  MDB_env* env = nullptr;
  int rc = mdb_env_create(&env);
  if (rc != 0) return LmdbError(rc, "open", directory);
  if ((rc = mdb_env_set_maxdbs(env, kBucketCount)) != 0 ||
      (rc = mdb_env_set_maxreaders(env, kMaxReaders)) != 0 ||
      (rc = mdb_env_set_mapsize(env, map_size_bytes)) != 0 ||
      (rc = mdb_env_open(env, directory.c_str(), flags | MDB_NOTLS, kFileMode)) != 0) {
    mdb_env_close(env);
    const std::string path = (flags & MDB_NOSUBDIR) != 0 ? directory : DataPath(directory);
    if (rc == ENOMEM) {
      return absl::ResourceExhaustedError(
          fmt::format("open {}: the memory map needs {} GiB of address space (not RAM), and twice that while "
                      "the database is defragmented or replaced: raise `ulimit -v` or LimitAS=",
                      path, map_size_bytes >> 30));
    }
    return LmdbError(rc, "open", path);
  }
  // No other process shares the table of readers. Without a name, nothing can damage it.
  if ((flags & MDB_NOLOCK) == 0) ::unlink(fmt::format("{}/{}", directory, kLmdbLockFile).c_str());
  return env;
}

/// LMDB calls a write that came to its end early an I/O error; mostly the disk is full then, or the file as
/// long as the process may make it.
int CauseOfFailedCommit(int rc, const std::string& path) {
  if (rc != EIO) return rc;
  constexpr uint64_t kNoRoomBytes = 1 << 20;
  std::error_code error;
  const std::filesystem::space_info space = std::filesystem::space(path, error);
  if (!error && space.available < kNoRoomBytes) return ENOSPC;
  rlimit limit{};
  const uint64_t size = std::filesystem::file_size(path, error);
  const bool is_longest = ::getrlimit(RLIMIT_FSIZE, &limit) == 0 && !error && size >= limit.rlim_cur;
  return is_longest ? EFBIG : rc;
}

/// The pages that the newest meta page speaks of, in bytes.
uint64_t UsedFileBytes(MDB_env* env) {
  MDB_envinfo info;
  MDB_stat stat;
  mdb_env_info(env, &info);
  mdb_env_stat(env, &stat);
  return (info.me_last_pgno + 1) * stat.ms_psize;
}

absl::Status ValidateFile(const std::string& path) {
  KVORUM_ASSIGN_OR_RETURN(const uint64_t needed, CheckFile(path));
  KVORUM_ASSIGN_OR_RETURN(const uint64_t size, PosixEnv().FileSize(path));
  if (needed <= size) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(const auto file, PosixEnv().OpenForWriting(path, Env::Create::kNever, kFileMode));
  return file->Truncate(needed);
}

/// LMDB would take the system's page size, up to 32 KiB. The same keys must fill the same quota on all
/// members.
absl::Status WriteEmptyFile(const std::string& path) {
  std::string pages(2 * kPageBytes, '\0');
  for (const uint64_t number : {0U, 1U}) {
    const lmdb::MetaPage meta{
        .head = {.number = number, .flags = lmdb::kMetaPage},
        .magic = lmdb::kMagic,
        .version = lmdb::kVersion,
        .map_bytes = kSmallMapBytes,
        .free_pages = {.page_bytes = kPageBytes, .flags = lmdb::kIntegerKeys, .root = lmdb::kNoPage},
        .main = {.root = lmdb::kNoPage},
        .last_page = 1};
    std::memcpy(&pages[number * kPageBytes], &meta, sizeof(meta));
  }
  KVORUM_ASSIGN_OR_RETURN(const auto file,
                          PosixEnv().OpenForWriting(path, Env::Create::kTruncate, kFileMode));
  return file->Append(pages);
}

}  // namespace

absl::Status LmdbEnv::Create(const std::string& directory) {
  KVORUM_RETURN_IF_ERROR(WriteEmptyFile(DataPath(directory)));
  KVORUM_ASSIGN_OR_RETURN(MDB_env * handle, OpenEnv(directory, kSmallMapBytes, 0));
  LmdbEnv env;
  env.env_ = handle;
  env.data_path_ = DataPath(directory);
  return env.OpenTables(MDB_CREATE);
}

absl::Status LmdbEnv::Validate(const std::string& directory) { return ValidateFile(DataPath(directory)); }

absl::StatusOr<std::shared_ptr<LmdbEnv>> LmdbEnv::Open(const std::string& directory, uint64_t map_size_bytes,
                                                       Durability durability, Readers readers) {
  std::shared_ptr<LmdbEnv> env(new LmdbEnv);
  env->data_path_ = DataPath(directory);
  const unsigned flags =
      (durability == Durability::kOnSync ? MDB_NOSYNC : 0) | (readers == Readers::kNone ? MDB_NOLOCK : 0);
  KVORUM_ASSIGN_OR_RETURN(env->env_, OpenEnv(directory, map_size_bytes, flags));
  env->map_size_bytes_ = map_size_bytes;
  KVORUM_RETURN_IF_ERROR(env->OpenTables(0));
  KVORUM_RETURN_IF_ERROR(env->LoadCompression());
  KVORUM_RETURN_IF_ERROR(env->LoadTotals());
  KVORUM_RETURN_IF_ERROR(env->OpenBypass());
  KVORUM_RETURN_IF_ERROR(env->RememberRoots());
  return env;
}

absl::StatusOr<std::shared_ptr<LmdbEnv>> LmdbEnv::OpenFile(const std::string& path) {
  KVORUM_RETURN_IF_ERROR(ValidateFile(path));
  std::shared_ptr<LmdbEnv> env(new LmdbEnv);
  env->data_path_ = path;
  KVORUM_ASSIGN_OR_RETURN(env->env_, OpenEnv(path, kSmallMapBytes, MDB_NOSUBDIR | MDB_RDONLY | MDB_NOLOCK));
  KVORUM_RETURN_IF_ERROR(env->OpenTables(0));
  KVORUM_RETURN_IF_ERROR(env->LoadCompression());
  return env;
}

LmdbEnv::~LmdbEnv() { Close(); }

void LmdbEnv::Close() {
  absl::MutexLock lock(&mutex_);
  for (MDB_txn* txn : std::exchange(current_reads_, {})) mdb_txn_abort(txn);
  for (MDB_txn* txn : std::exchange(reset_reads_, {})) mdb_txn_abort(txn);
  if (env_ != nullptr) mdb_env_close(std::exchange(env_, nullptr));
  bypass_.reset();
  if (locked_map_ != nullptr) ::munmap(std::exchange(locked_map_, nullptr), map_size_bytes_);
}

void LmdbEnv::CloseRemoved(absl::FunctionRef<bool()> hurry) {
  int fd = -1;
  mdb_env_get_fd(env_, &fd);
  const int kept = ::fcntl(fd, F_DUPFD_CLOEXEC, 0);
  Close();
  if (kept < 0) return;
  FreeGradually(kept, hurry);
  ::close(kept);
}

absl::Status LmdbEnv::OpenTables(unsigned flags) {
  MDB_txn* txn = nullptr;
  int rc = mdb_txn_begin(env_, nullptr, flags == MDB_CREATE ? 0 : MDB_RDONLY, &txn);
  if (rc != 0) return LmdbError(rc, "open", data_path_);
  if (flags == MDB_CREATE) {
    MDB_val key = ValueOf(kFormatKey);
    MDB_val value = ValueOf(kFormatValue);
    rc = CallLmdb(mdb_put, txn, kMainTable, &key, &value, 0);
  }
  for (size_t i = 0; i < kBucketCount && rc == 0; ++i) {
    rc = mdb_dbi_open(txn, std::string(BucketName(static_cast<Bucket>(i))).c_str(), flags, &tables_[i]);
  }
  if (rc == 0) {
    rc = CallLmdb(mdb_txn_commit, txn);  // keeps the handles, also of a read transaction
  } else {
    mdb_txn_abort(txn);
  }
  if (rc == MDB_NOTFOUND) return absl::DataLossError(fmt::format("{}: a table is missing", data_path_));
  return rc == 0 ? absl::OkStatus() : LmdbError(rc, "open", data_path_);
}

absl::Status LmdbEnv::MarkCompressedWal(bool is_marked) {
  if (compression_.marks_wal() == is_marked) return absl::OkStatus();
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, BeginWrite());
  absl::Cleanup abort = [&] { mdb_txn_abort(txn); };
  KVORUM_RETURN_IF_ERROR(compression_.MarkWal(TableOf(txn, Bucket::kKey), is_marked));
  std::move(abort).Cancel();
  return CommitWrite(txn);
}

absl::Status LmdbEnv::LoadCompression() {
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, BeginRead());
  const absl::Cleanup end = [&] { EndRead(txn); };
  return compression_.Load(TableOf(txn, Bucket::kKey));
}

absl::Status LmdbEnv::OpenBypass() {
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, BeginRead());
  map_ = MapOf(TableOf(txn, Bucket::kKey));
  EndRead(txn);
  MDB_envinfo info;
  mdb_env_info(env_, &info);
  if (map_ != nullptr) bypass_ = CacheBypass::Open(data_path_, info.me_mapsize, MemoryLimit());
  return absl::OkStatus();
}

ColdValues LmdbEnv::FindCold(std::span<const std::string_view> values) {
  const uint64_t file_bytes = UsedFileBytes(env_);
  if (bypass_ == nullptr || file_bytes <= bypass_->memory_bytes()) return ColdValues(values);
  return ColdValues(values, bypass_.get(), {map_, file_bytes});
}

absl::Status LmdbEnv::LoadTotals() {
  MDB_stat stat;
  mdb_env_stat(env_, &stat);
  page_bytes_ = stat.ms_psize;
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, BeginRead());
  const absl::Cleanup end = [&] { EndRead(txn); };
  const std::optional<std::string_view> record =
      GetRecord(MainTableOf(TableOf(txn, Bucket::kKey)), kRecordTotalsKey).value_or(std::nullopt);
  if (const std::optional<RecordTotals> stored = RecordTotals::Decode(record.value_or(""), mdb_txn_id(txn));
      stored && stored->Least() >= 0) {
    totals_ = *stored;
  } else {
    KVORUM_RETURN_IF_ERROR(CountRecords(txn));
  }
  committed_totals_ = totals_;
  return absl::OkStatus();
}

absl::Status LmdbEnv::CountRecords(MDB_txn* txn) {
  totals_ = {};
  for (size_t i = 0; i < kBucketCount; ++i) KVORUM_RETURN_IF_ERROR(CountRecords(txn, static_cast<Bucket>(i)));
  return absl::OkStatus();
}

absl::Status LmdbEnv::CountRecords(MDB_txn* txn, Bucket bucket) {
  MDB_cursor* cursor = nullptr;
  int rc = CallLmdb(mdb_cursor_open, txn, TableOf(txn, bucket).dbi, &cursor);
  if (rc != 0) return LmdbError(rc, "read", data_path_);
  const absl::Cleanup close = [&] { mdb_cursor_close(cursor); };
  MDB_val key;
  MDB_val value;
  while ((rc = CallLmdb(mdb_cursor_get, cursor, &key, &value, MDB_NEXT)) == 0)
    totals_.Add(bucket, key.mv_size, value.mv_size, page_bytes_);
  return rc == MDB_NOTFOUND ? absl::OkStatus() : LmdbError(rc, "read", data_path_);
}

absl::StatusOr<LmdbEnv::PageCounts> LmdbEnv::CountPages(MDB_txn* txn) const {
  PageCounts pages{.used = 2};  // the meta pages
  const auto count = [&](MDB_dbi dbi) {
    MDB_stat stat;
    const int rc = CallLmdb(mdb_stat, txn, dbi, &stat);
    if (rc != 0) return LmdbError(rc, "read", data_path_);
    pages.used += stat.ms_branch_pages + stat.ms_leaf_pages + stat.ms_overflow_pages;
    if (dbi > kMainTable) pages.leaves += stat.ms_leaf_pages;
    return absl::OkStatus();
  };
  KVORUM_RETURN_IF_ERROR(count(kFreePagesTable));
  KVORUM_RETURN_IF_ERROR(count(kMainTable));
  for (const MDB_dbi dbi : tables_) KVORUM_RETURN_IF_ERROR(count(dbi));
  return pages;
}

absl::Status LmdbEnv::WriteTotals(MDB_txn* txn, Packing packing) {
  if (packing == Packing::kTight || totals_.packing_loss_bytes > 0) {
    KVORUM_ASSIGN_OR_RETURN(const PageCounts pages, CountPages(txn));
    const int64_t slack =
        std::max(static_cast<int64_t>(pages.leaves * page_bytes_), totals_.packed_leaf_bytes) -
        totals_.packed_leaf_bytes;
    totals_.packing_loss_bytes =
        packing == Packing::kTight ? slack : std::min(totals_.packing_loss_bytes, slack);
  }
  return PutRecord(MainTableOf(TableOf(txn, Bucket::kKey)), kRecordTotalsKey, totals_.Encode(mdb_txn_id(txn)),
                   Place::kAnywhere);
}

absl::StatusOr<MDB_txn*> LmdbEnv::BeginRead() {
  MDB_txn* txn = nullptr;
  {
    absl::MutexLock lock(&mutex_);
    if (!current_reads_.empty()) return TakeLast(current_reads_);
    if (!reset_reads_.empty()) txn = TakeLast(reset_reads_);
  }
  const int rc = txn == nullptr ? mdb_txn_begin(env_, nullptr, MDB_RDONLY, &txn) : mdb_txn_renew(txn);
  if (rc == 0) return txn;
  if (txn != nullptr) mdb_txn_abort(txn);
  return LmdbError(rc, "read", data_path_);
}

void LmdbEnv::EndRead(MDB_txn* txn) {
  absl::MutexLock lock(&mutex_);
  if (mdb_txn_id(txn) >= last_commit_) return current_reads_.push_back(txn);
  mdb_txn_reset(txn);
  reset_reads_.push_back(txn);
}

void LmdbEnv::OnCommit(size_t id) {
  absl::MutexLock lock(&mutex_);
  last_commit_ = id;
  for (MDB_txn* txn : current_reads_) mdb_txn_reset(txn);
  reset_reads_.insert(reset_reads_.end(), current_reads_.begin(), current_reads_.end());
  current_reads_.clear();
}

absl::StatusOr<MDB_txn*> LmdbEnv::BeginWrite() {
  MDB_txn* txn = nullptr;
  const int rc = mdb_txn_begin(env_, nullptr, 0, &txn);
  if (rc != 0) return LmdbError(rc, "write to", data_path_);
  totals_ = committed_totals_;
  return txn;
}

absl::Status LmdbEnv::CommitWrite(MDB_txn* txn, Packing packing, Logger& logger) {
  absl::Cleanup abort = [txn] { mdb_txn_abort(txn); };
  KVORUM_RETURN_IF_ERROR(compression_.BeforeCommit(TableOf(txn, Bucket::kKey)));
  if (totals_.Least() < 0) {
    ReportWrongTotal(logger, "the records in the database", totals_.Least());
    KVORUM_RETURN_IF_ERROR(CountRecords(txn));
  }
  KVORUM_RETURN_IF_ERROR(WriteTotals(txn, packing));
  std::move(abort).Cancel();
  const size_t id = mdb_txn_id(txn);
  const int rc = CallLmdb(mdb_txn_commit, txn);
  if (rc != 0) return LmdbError(CauseOfFailedCommit(rc, data_path_), "commit to", data_path_);
  committed_totals_ = totals_;
  OnCommit(id);
  return RememberRoots();
}

absl::Status LmdbEnv::RememberRoots() {
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, BeginRead());
  roots_.store(PagesOf(txn).Roots(), std::memory_order_relaxed);
  EndRead(txn);
  return absl::OkStatus();
}

LivePages LmdbEnv::PagesOf(MDB_txn* txn) const {
  return {txn, {map_, UsedFileBytes(env_)}, page_bytes_, data_path_};
}

absl::Status LmdbEnv::CheckRoots(const LivePages& pages) const {
  const LivePages::Fingerprint found = pages.Roots();
  const LivePages::Fingerprint written = roots_.load(std::memory_order_relaxed);
  if (found.transaction != written.transaction || found.checksum == written.checksum) return absl::OkStatus();
  return absl::DataLossError(fmt::format("{}: a meta page or the record of a table has changed", data_path_));
}

absl::Status LmdbEnv::Sync() {
  const int rc = mdb_env_sync(env_, 1);
  return rc == 0 ? absl::OkStatus() : LmdbError(rc, "sync", data_path_);
}

absl::Status LmdbEnv::WriteOut(WaitFor wait_for) {
  int fd = -1;
  int rc = mdb_env_get_fd(env_, &fd);
  unsigned flags = SYNC_FILE_RANGE_WRITE;
  if (wait_for != WaitFor::kNothing) flags |= SYNC_FILE_RANGE_WAIT_BEFORE;
  if (wait_for == WaitFor::kAll) flags |= SYNC_FILE_RANGE_WAIT_AFTER;
  if (rc == 0 && ::sync_file_range(fd, 0, 0, flags) != 0) rc = errno;
  return rc == 0 ? absl::OkStatus() : LmdbError(rc, "write to", data_path_);
}

absl::Status LmdbEnv::BecomeDurable() {
  KVORUM_RETURN_IF_ERROR(Sync());
  const int rc = mdb_env_set_flags(env_, MDB_NOSYNC, 0);
  return rc == 0 ? absl::OkStatus() : LmdbError(rc, "open", data_path_);
}

absl::Status LmdbEnv::LockInMemory() {
  int fd = -1;
  mdb_env_get_fd(env_, &fd);
  struct stat file{};
  if (::fstat(fd, &file) != 0) return LmdbError(errno, "read", data_path_);
  const uint64_t pages = std::min<uint64_t>(file.st_size, UsedFileBytes(env_)) / page_bytes_;
  const uint64_t bytes = pages * page_bytes_;
  if (bytes <= locked_bytes_) return absl::OkStatus();
  if (locked_map_ == nullptr) {
    void* const map = ::mmap(nullptr, map_size_bytes_, PROT_READ, MAP_SHARED | MAP_NORESERVE, fd, 0);
    if (map == MAP_FAILED) return LmdbError(errno, "map", data_path_);
    locked_map_ = static_cast<char*>(map);
  }
  if (::mlock(locked_map_ + locked_bytes_, bytes - locked_bytes_) != 0) {
    const int error = errno;
    rlimit limit{};
    ::getrlimit(RLIMIT_MEMLOCK, &limit);
    return absl::ResourceExhaustedError(
        fmt::format("lock {} bytes of {} in memory: {} (the process may lock {})", bytes, data_path_,
                    std::strerror(error), limit.rlim_cur));
  }
  locked_bytes_ = bytes;
  return absl::OkStatus();
}

absl::StatusOr<AppliedPosition> LmdbEnv::ReadPosition() {
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, BeginRead());
  const absl::Cleanup end = [&] { EndRead(txn); };
  AppliedPosition position;
  for (const auto& [key, number] :
       {std::pair(kConsistentIndexKey, &position.index), std::pair(kTermKey, &position.term)}) {
    KVORUM_ASSIGN_OR_RETURN(const auto value, GetRecord(TableOf(txn, Bucket::kMeta), key));
    if (!value) continue;
    if (value->size() != 8) return absl::DataLossError(fmt::format("{}: malformed {}", data_path_, key));
    *number = DecodeBigEndian64(*value);
  }
  return position;
}

absl::StatusOr<std::string> LmdbEnv::LastKey() {
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, BeginRead());
  const absl::Cleanup end = [&] { EndRead(txn); };
  MDB_cursor* cursor = nullptr;
  int rc = CallLmdb(mdb_cursor_open, txn, TableOf(txn, Bucket::kKey).dbi, &cursor);
  if (rc != 0) return LmdbError(rc, "read", data_path_);
  const absl::Cleanup close = [&] { mdb_cursor_close(cursor); };
  MDB_val key;
  MDB_val value;
  rc = CallLmdb(mdb_cursor_get, cursor, &key, &value, MDB_LAST);
  if (rc == MDB_NOTFOUND) return std::string();
  if (rc != 0) return LmdbError(rc, "read", data_path_);
  std::string last(static_cast<const char*>(key.mv_data), key.mv_size);
  if (last.size() <= kMaxPlainKeyBytes) return last;
  // The last record is in the bag.
  RecordCursor records(TableOf(txn, Bucket::kKey));
  KVORUM_RETURN_IF_ERROR(records.Seek(last));
  while (records.valid()) {
    last = records.key();
    KVORUM_RETURN_IF_ERROR(records.Next());
  }
  return last;
}

absl::StatusOr<Sizes> LmdbEnv::ReadSizes() {
  KVORUM_ASSIGN_OR_RETURN(MDB_txn * txn, BeginRead());
  const absl::Cleanup end = [&] { EndRead(txn); };
  KVORUM_ASSIGN_OR_RETURN(const PageCounts pages, CountPages(txn));
  // LMDB's counts of pages and sizes of records have no checksum. The file's size limits the results, so that
  // a corrupt number on one member does not raise NOSPACE for the cluster.
  const auto file = static_cast<int64_t>(UsedFileBytes(env_));
  const auto bytes_of = [&](uint64_t count) {
    return static_cast<int64_t>(std::min<uint64_t>(count, file / page_bytes_) * page_bytes_);
  };
  const RecordTotals& totals = committed_totals_;
  const int64_t in_use = std::clamp<int64_t>(totals.key_bytes + totals.other_bytes, 0, file);
  const int64_t free = file - bytes_of(pages.used);
  const int64_t slack =
      std::max<int64_t>(bytes_of(pages.leaves) - totals.packed_leaf_bytes - totals.packing_loss_bytes, 0);
  return Sizes{.total_bytes = std::clamp(in_use + free + slack - kWorkingBytes, in_use, file),
               .in_use_bytes = in_use,
               .other_bytes = std::clamp<int64_t>(totals.other_bytes, 0, in_use),
               .file_bytes = file,
               .free_bytes = free};
}

bool LmdbEnv::IsSupplantedAt(const std::string& path) const {
  int fd = -1;
  mdb_env_get_fd(env_, &fd);
  struct stat own{};
  struct stat named{};
  return fstat(fd, &own) == 0 && stat(path.c_str(), &named) == 0 &&
         (own.st_dev != named.st_dev || own.st_ino != named.st_ino);
}

void LmdbEnv::Moved(const std::string& directory) { data_path_ = DataPath(directory); }

}  // namespace kvorum::backend
