#pragma once

#include <cstdint>
#include <forward_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/byte_sizes.h"
#include "base/bytes.h"
#include "base/clock.h"
#include "base/record_room.h"
#include "store/backend/cold_values.h"
#include "store/backend/compressed_wal_mark.h"
#include "store/backend/record_compression.h"
#include "store/backend/record_pack.h"

namespace kvorum::backend {

/// The tables of the database, in the order of their names on disk (docs/internals/etcd/backend-schema.md,
/// "Tables").
enum class Bucket : uint8_t {
  kAlarm,
  kAuth,
  kAuthRoles,
  kAuthUsers,
  kCluster,
  kKey,
  kLease,
  kMembers,
  kMembersRemoved,
  kMeta,
};
inline constexpr size_t kBucketCount = 10;
/// "alarm" and so on.
std::string_view BucketName(Bucket bucket);

/// What ReadView::Locate found.
struct Located {
  std::string_view value;
  /// False: the value is as it is stored, and to be used only after ReadView::Check and Decompress.
  bool checked = true;
};

/// The database at one moment: everything that was put before the view was made, durable yet or not. The
/// views of strings that it hands out live as long as it does, but see Scan. Not thread-safe; distinct views
/// are independent, and none of them ever waits for the disk behind a commit. Keep it short: an open view
/// keeps old pages in use.
///
/// In Bucket::kKey keys are written once and deletions are promises that nobody looks any more: a view may or
/// may not see a deletion there that was made after what it read about (mvcc/ knows which keys exist).
class ReadView {
 public:
  virtual ~ReadView() = default;

  /// DataLoss where the record's checksum does not fit.
  virtual absl::StatusOr<std::optional<std::string_view>> Get(Bucket bucket, std::string_view key) = 0;

  /// As Get, but may leave the checksum to Check, and so not touch the value. For reads of so many records
  /// that their bytes should pass through the processor once: when they are used, not when they are found.
  virtual absl::StatusOr<std::optional<Located>> Locate(Bucket bucket, std::string_view key);
  /// As Locate in Bucket::kKey for each key. Faster for a few dozen keys that are far apart, because their
  /// waits for memory overlap. REQUIRES: both spans have the same size
  virtual absl::Status LocateScattered(std::span<const std::string_view> keys,
                                       std::span<std::optional<Located>> records);
  /// DataLoss where the checksum of a record does not fit. REQUIRES: Locate gave `value` for `key`, unchecked
  virtual absl::Status Check(Bucket bucket, std::string_view key, std::string_view value);
  /// The record that a value of Locate stands for: itself, or a copy in `buffer`. Errors: DataLoss. REQUIRES:
  /// it was checked
  virtual absl::StatusOr<std::string_view> Decompress(Bucket bucket, std::string_view key,
                                                      std::string_view value, std::string& buffer);
  /// The size of that record, for a value of Bucket::kKey. Needs no check, and may touch the value's
  /// beginning.
  virtual size_t PlainSize(std::string_view value) const { return value.size(); }
  /// As Decompress, but the record lives as long as the view.
  absl::StatusOr<std::string_view> KeepPlain(Bucket bucket, std::string_view key, std::string_view value);
  /// Check and KeepPlain in one.
  absl::StatusOr<std::string_view> Open(Bucket bucket, std::string_view key, std::string_view value);
  /// The checked record without the user's value, if that is stored separately. Does not touch `value`.
  /// REQUIRES: Locate gave `value` for `key` in Bucket::kKey, unchecked
  virtual std::optional<std::string_view> SummaryOf(std::string_view /*key*/, std::string_view /*value*/) {
    return std::nullopt;
  }
  /// Those of the values that Locate gave whose use would wait for the disk.
  virtual ColdValues FindCold(std::span<const std::string_view> /*values*/) { return {}; }

  /// Every record with from <= key < to (to empty: to the end), in key order, until `visit` returns false.
  /// That none was left out is known only when it returns OK. A value of Bucket::kKey lives only until
  /// `visit` returns.
  virtual absl::Status Scan(Bucket bucket, std::string_view from, std::string_view to,
                            absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) = 0;

  /// As Scan to the end, but values are as they are stored: checked, and perhaps compressed.
  virtual absl::Status ScanStored(
      Bucket bucket, std::string_view from,
      absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) {
    return Scan(bucket, from, "", visit);
  }

  /// During a visit of ScanStored: the verified CRC-32C of the key followed by `value`, if the view has it.
  virtual std::optional<uint32_t> ChecksumOf(std::string_view /*value*/) const { return std::nullopt; }

  /// During a visit of ScanStored: lets `value` live as long as the view, and copies it only if necessary.
  virtual std::string_view KeepScanned(std::string_view value) { return Keep(std::string(value)); }

  /// The dictionary that has this number in the records of ScanStored. Null if there is none.
  virtual compression::SharedDictionary dictionary(size_t /*number*/) const { return nullptr; }

  /// As Scan of Bucket::kKey to its end, but a record may come without the user's value in it, which then is
  /// neither read nor checked.
  virtual absl::Status ScanSummaries(
      std::string_view from, absl::FunctionRef<bool(std::string_view key, std::string_view value)> visit) {
    return Scan(Bucket::kKey, from, "", visit);
  }

  /// Where the view is a whole file of this backend's own format: its path. Else empty.
  virtual std::string_view file() const { return {}; }
  /// Whether the view is of a whole file that has compressed records.
  virtual bool is_compressed_file() const { return false; }

  /// Lets `bytes` live as long as the view.
  std::string_view Keep(std::string bytes) { return kept_.emplace_front(std::move(bytes)); }

 private:
  std::forward_list<std::string> kept_;
};

/// See docs/guide/space.md, "What the quota counts".
struct Sizes {
  int64_t total_bytes = 0;     ///< DB SIZE: `in_use_bytes`, plus what a defragmentation would reclaim
  int64_t in_use_bytes = 0;    ///< the records, which is what the quota counts
  int64_t other_bytes = 0;     ///< of `in_use_bytes`, committed outside Bucket::kKey
  int64_t buffered_bytes = 0;  ///< of `in_use_bytes`, not committed yet
  int64_t file_bytes = 0;      ///< the real file
  int64_t free_bytes = 0;      ///< the free pages of the file

  int64_t reclaimable_bytes() const { return total_bytes - in_use_bytes; }
  /// Estimates the file after a defragmentation.
  int64_t packed_bytes() const { return file_bytes + buffered_bytes - reclaimable_bytes(); }
};

inline constexpr uint32_t kPageBytes = kDatabasePageBytes;
using kvorum::RoomFor;

/// The position of the replicated log up to which the database has everything.
struct AppliedPosition {
  uint64_t index = 0;
  uint64_t term = 0;
};

/// The embedded database. Writes go to a buffer in memory and return; a committer moves them to disk every
/// batch interval, or batch limit of writes, together with the applied position: after a crash the database
/// is as it was after some whole entry, and says which. One writer thread (the applier); views from any
/// thread.
class Backend {
 public:
  virtual ~Backend() = default;

  /// Everything between BeginEntry and EndEntry becomes durable together, with `position` (the backend itself
  /// writes consistent_index and term into Bucket::kMeta, with each commit). Writes outside are each on their
  /// own. EndEntry waits only where the buffer is over its limit. REQUIRES: positions do not fall
  virtual void BeginEntry() = 0;
  virtual void EndEntry(AppliedPosition position) = 0;

  /// Whether some entries of a few kilobytes can be put without waiting for the disk. On the writer thread.
  virtual bool HasRoom() const { return true; }

  /// REQUIRES, of both: `key` is not empty
  virtual void Put(Bucket bucket, std::string_view key, Bytes value) = 0;
  virtual void Delete(Bucket bucket, std::string_view key) = 0;
  /// As Put into Bucket::kKey, for each record.
  virtual void PutPack(const RecordPack& pack);

  /// Thread-safe.
  virtual std::unique_ptr<ReadView> NewReadView() = 0;

  /// The replicated log is durable up to `index`; less than before where its end was replaced. What was
  /// applied beyond it is not committed, so that after a crash the log reaches as far as the database. Until
  /// the first call everything may be committed. Thread-safe.
  virtual void LogReaches(uint64_t index) = 0;

  /// The applied position of the last EndEntry, or the one found on disk. Thread-safe.
  virtual AppliedPosition applied() const = 0;

  /// Calls `done` when everything put so far is durable; in the middle of an entry, that is after its end.
  /// Waits for the log, too (LogReaches). Thread-safe; `done` runs on the committer's thread.
  virtual void Commit(absl::AnyInvocable<void(absl::Status)> done) = 0;

  /// When the commit that is under way began, or last compressed a record. Thread-safe.
  virtual std::optional<MonotonicTime> committing_since() const { return std::nullopt; }

  /// A record is missing or wrong, which only the caller could know. What a view finds itself, it reports
  /// itself. Thread-safe.
  virtual void ReportCorruption(const absl::Status& /*damage*/) {}

  /// Why a commit has failed, after which none succeeds. Thread-safe.
  virtual absl::Status failure() const { return absl::OkStatus(); }

  /// Thread-safe; as of the last commit, plus what waits in the buffer.
  virtual Sizes sizes() const = 0;
  /// NotFound if its file was deleted, DataLoss if it was replaced: no read or write would show that.
  /// Thread-safe.
  virtual absl::Status FindFile() const { return absl::OkStatus(); }

  /// Both live as long as the backend. By default they do nothing.
  virtual RecordCompression& compression() const;
  virtual CompressedWalMark& compressed_wal_mark() const;

  /// A defragmentation fails rather than grow the database beyond `quota`. Not positive: no limit.
  /// Thread-safe.
  virtual void SetQuota(StoredBytes /*quota*/) {}
  /// Rewrites the file without its free pages while reads and writes go on; none of them waits longer than
  /// for the final swap. `done` runs on another thread. Calls during a rewrite share the next one. Errors:
  /// ResourceExhausted where the disk has no room for a second file or the copy would outgrow the quota,
  /// DataLoss where a record is damaged; the database goes on as it was.
  virtual void Defragment(absl::AnyInvocable<void(absl::Status)> done) = 0;

  /// Puts `content` in the place of everything, and `position` in the place of the applied position: the
  /// database that came with a snapshot. Views that are open keep what they see. After a crash the database
  /// is either the old or the new one. `done` runs on another thread. Errors: ResourceExhausted where the
  /// disk has no room, DataLoss where `content` is damaged; the database is as it was then. REQUIRES: no
  /// entry is open, and nothing is put until `done` was called
  virtual void Replace(std::unique_ptr<ReadView> content, AppliedPosition position,
                       absl::AnyInvocable<void(absl::Status)> done) = 0;

  /// Commits what is there and closes. No call may follow. Of an entry that was not ended nothing is
  /// committed, and entries before it may be lost as in a crash. REQUIRES: no view is left
  virtual absl::Status Close() = 0;
};

}  // namespace kvorum::backend
