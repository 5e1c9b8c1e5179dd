#pragma once

#include <lmdb.h>

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/log.h"
#include "store/backend/backend.h"
#include "store/backend/cache_bypass.h"
#include "store/backend/file_compression.h"
#include "store/backend/live_pages.h"
#include "store/backend/records.h"
#include "store/backend/write_buffer.h"

namespace kvorum::backend {

/// When what was committed is safe from a power cut.
enum class Durability : uint8_t {
  kEachCommit,
  kOnSync,  ///< of a database that is being made: after Sync() only
};

/// With readers, a write transaction holds a lock that only the thread which began it may give back.
enum class Readers : uint8_t { kAny, kNone };

/// The last commit of a copy says kTight, because a defragmentation could not pack the records better.
enum class Packing : uint8_t { kUnknown, kTight };

enum class WaitFor : uint8_t { kNothing, kWhatWasBegun, kAll };

/// An open LMDB environment with our tables, and a pool of read transactions, so that a new view costs no
/// slot in LMDB's reader table. Thread-safe, but one thread at a time writes.
class LmdbEnv {
 public:
  /// Makes a new, empty database in `directory`, which exists and has none.
  static absl::Status Create(const std::string& directory);
  /// Checks the database in `directory`, and changes nothing but that a file without its last free pages, as
  /// LMDB leaves it at times, gets them. Errors: NotFound where there is none, DataLoss where it is damaged,
  /// FailedPrecondition where it is no database of ours.
  static absl::Status Validate(const std::string& directory);
  /// REQUIRES: Validate was OK
  static absl::StatusOr<std::shared_ptr<LmdbEnv>> Open(const std::string& directory, uint64_t map_size_bytes,
                                                       Durability durability,
                                                       Readers readers = Readers::kAny);
  /// For reading, a database that nobody writes, wherever its file lies. Errors: as Validate.
  static absl::StatusOr<std::shared_ptr<LmdbEnv>> OpenFile(const std::string& path);
  /// REQUIRES: no transaction is open
  ~LmdbEnv();
  LmdbEnv(const LmdbEnv&) = delete;
  LmdbEnv& operator=(const LmdbEnv&) = delete;

  /// Closes a database whose file was durably removed, and frees its space as FreeGradually does. No call may
  /// follow. REQUIRES: no transaction is open
  void CloseRemoved(absl::FunctionRef<bool()> hurry);

  /// A read transaction of the last commit; back with EndRead.
  absl::StatusOr<MDB_txn*> BeginRead();
  void EndRead(MDB_txn* txn);
  absl::StatusOr<MDB_txn*> BeginWrite();
  /// Ends `txn` in any case. `logger` is told if the totals had to be counted again.
  absl::Status CommitWrite(MDB_txn* txn, Packing packing = Packing::kUnknown, Logger& logger = NullLogger());

  Table TableOf(MDB_txn* txn, Bucket bucket) {
    return {.txn = txn,
            .dbi = tables_[static_cast<size_t>(bucket)],
            .bucket = bucket,
            .path = data_path_,
            .page_bytes = page_bytes_,
            .totals = &totals_,
            .compression = &compression_};
  }
  FileCompression& compression() { return compression_; }
  /// See CompressedWalMark. A commit of its own, if the mark changes. For whoever writes.
  absl::Status MarkCompressedWal(bool is_marked);

  /// REQUIRES: Open, and `txn` is a read transaction
  LivePages PagesOf(MDB_txn* txn) const;
  /// DataLoss if the roots of the last commit are not as it wrote them. Says nothing of earlier commits.
  absl::Status CheckRoots(const LivePages& pages) const;

  /// As ReadView::FindCold. REQUIRES: the read transaction of the values is open
  ColdValues FindCold(std::span<const std::string_view> values);

  /// Makes everything committed durable, and every later commit.
  absl::Status Sync();
  /// Makes the system write what was committed, and waits for nothing, for all of it, or only for what an
  /// earlier call began, so that at most two calls' worth is on its way to the disk while more is made. It
  /// need not be safe from a power cut yet.
  absl::Status WriteOut(WaitFor wait_for);
  absl::Status BecomeDurable();
  /// Keeps what the file has by now in memory (mlock), as long as this lives. For whoever writes.
  absl::Status LockInMemory();

  absl::StatusOr<AppliedPosition> ReadPosition();
  /// The highest key of Bucket::kKey; empty where there is none.
  absl::StatusOr<std::string> LastKey();
  /// As of the last commit. For whoever writes.
  absl::StatusOr<Sizes> ReadSizes();

  const std::string& data_path() const { return data_path_; }
  /// Whether another file than this one has that name. Thread-safe.
  bool IsSupplantedAt(const std::string& path) const;
  /// Of the directory as it is now called: a new database is moved into place while it is open.
  void Moved(const std::string& directory);

 private:
  LmdbEnv() = default;
  void Close();
  absl::Status OpenTables(unsigned flags);
  void OnCommit(size_t id);
  absl::Status LoadCompression();
  absl::Status OpenBypass();
  absl::Status RememberRoots();
  /// Reads the file's record of the totals, or else counts all records.
  absl::Status LoadTotals();
  absl::Status CountRecords(MDB_txn* txn);
  absl::Status CountRecords(MDB_txn* txn, Bucket bucket);
  absl::Status WriteTotals(MDB_txn* txn, Packing packing);
  struct PageCounts {
    uint64_t used = 0;
    uint64_t leaves = 0;  ///< of the named tables
  };
  absl::StatusOr<PageCounts> CountPages(MDB_txn* txn) const;

  std::string data_path_;
  MDB_env* env_ = nullptr;
  std::array<MDB_dbi, kBucketCount> tables_{};
  size_t page_bytes_ = 0;
  uint64_t map_size_bytes_ = 0;
  const char* map_ = nullptr;            ///< LMDB's
  std::unique_ptr<CacheBypass> bypass_;  ///< may be null

  std::atomic<LivePages::Fingerprint> roots_{};
  FileCompression compression_;

  // Of whoever writes.
  RecordTotals totals_;  ///< within the transaction
  RecordTotals committed_totals_;
  /// A map of the file beside LMDB's, which does not tell its own: it is the file's pages that are locked.
  char* locked_map_ = nullptr;
  uint64_t locked_bytes_ = 0;

  absl::Mutex mutex_;
  /// Still open, which spares the next reader a search for each table. They see the last commit, so they keep
  /// no old pages from being used again.
  std::vector<MDB_txn*> current_reads_ ABSL_GUARDED_BY(mutex_);
  std::vector<MDB_txn*> reset_reads_ ABSL_GUARDED_BY(mutex_);
  size_t last_commit_ ABSL_GUARDED_BY(mutex_) = 0;  ///< the id of the last one since opening
};

}  // namespace kvorum::backend
