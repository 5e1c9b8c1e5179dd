#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "store/backend/backend.h"
#include "store/backend/lmdb_env.h"
#include "store/backend/records.h"
#include "store/backend/write_buffer.h"

namespace kvorum::backend {

/// Where the data is between two rotations of the buffers: what LMDB may not have yet, oldest buffer first,
/// and LMDB. The last buffer is the one that is written to. Immutable; views share it.
struct DatabaseState {
  std::shared_ptr<LmdbEnv> env;
  std::vector<std::shared_ptr<WriteBuffer>> buffers;
};

/// What outlives the views.
class ViewOwner {
 public:
  virtual ~ViewOwner() = default;
  /// The view has let go of everything by then. Any thread.
  virtual void ViewClosed(const DatabaseState* state) = 0;
  virtual void ReportCorruption(const absl::Status& damage) = 0;
};

/// A view of the buffers and LMDB as of one change.
class LmdbView final : public ReadView {
 public:
  /// `txn` is a transaction of `state`'s environment that has nothing newer than the last buffer, or the
  /// status that all reads are to give. `sequence` is the last change to be seen.
  LmdbView(ViewOwner& owner, std::shared_ptr<const DatabaseState> state, absl::StatusOr<MDB_txn*> txn,
           uint64_t sequence);
  ~LmdbView() override;

  absl::StatusOr<std::optional<std::string_view>> Get(Bucket bucket, std::string_view key) override;
  absl::StatusOr<std::optional<Located>> Locate(Bucket bucket, std::string_view key) override;
  absl::Status LocateScattered(std::span<const std::string_view> keys,
                               std::span<std::optional<Located>> records) override;
  absl::Status Check(Bucket bucket, std::string_view key, std::string_view value) override;
  absl::StatusOr<std::string_view> Decompress(Bucket bucket, std::string_view key, std::string_view value,
                                              std::string& buffer) override;
  size_t PlainSize(std::string_view value) const override;
  std::optional<std::string_view> SummaryOf(std::string_view key, std::string_view value) override;
  std::optional<uint32_t> ChecksumOf(std::string_view value) const override;
  std::string_view KeepScanned(std::string_view value) override {
    return value.data() == scanned_from_file_ ? value : ReadView::KeepScanned(value);
  }
  ColdValues FindCold(std::span<const std::string_view> values) override;
  absl::Status Scan(Bucket bucket, std::string_view from, std::string_view to,
                    absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override;
  absl::Status ScanStored(Bucket bucket, std::string_view from,
                          absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override;
  compression::SharedDictionary dictionary(size_t number) const override {
    return state_->env->compression().dictionaries().at(number);
  }
  absl::Status ScanSummaries(std::string_view from,
                             absl::FunctionRef<bool(std::string_view, std::string_view)> visit) override;

 private:
  using Visit = absl::FunctionRef<bool(std::string_view, std::string_view)>;
  using Values = RecordCursor::Values;

  /// Reports damage to the owner.
  absl::Status Noted(absl::Status status);
  /// Whether a buffer may have a change of the key.
  bool MayBeBuffered(std::string_view key) const;
  absl::StatusOr<std::optional<Located>> LocateStored(Bucket bucket, std::string_view key);
  absl::Status ScanAs(Values values, Bucket bucket, std::string_view from, std::string_view to, Visit visit);
  absl::Status ScanStoredSummaries(std::string_view from, Visit visit);
  /// Whether a scan from `first` to `last` (empty: to the end) can have missed nothing.
  absl::Status CheckPages(Bucket bucket, std::string_view first, std::string_view last);
  /// How many records appended to buffer `i` are to be seen.
  size_t AppendedTo(size_t i) const;
  /// The key of the oldest of those records in any buffer; empty if there is none.
  std::string_view FirstAppended() const;
  /// For Bucket::kKey where it has nothing but appended records in the buffers.
  absl::Status ScanAppended(Values values, std::string_view from, std::string_view to, Visit visit);
  absl::Status ScanMerged(Values values, Bucket bucket, std::string_view from, std::string_view to,
                          Visit visit);

  ViewOwner& owner_;
  std::shared_ptr<const DatabaseState> state_;
  const absl::StatusOr<MDB_txn*> txn_;
  const uint64_t sequence_;
  const size_t appended_to_last_;
  const char* scanned_from_file_ = nullptr;  // the last value of ScanStored that lies in the file
  bool reads_keys_ = false;                  ///< a key of Bucket::kKey was looked up in LMDB
  std::optional<RecordCursor> key_cursor_;   ///< from the second such look-up on
};

}  // namespace kvorum::backend
