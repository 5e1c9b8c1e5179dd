#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "store/reads/limits.h"
#include "store/reads/range_reader.h"
#include "store/reads/records.h"
#include "store/reads/threads.h"

namespace kvorum::reads {

/// One range, answered as a whole. Made by ReadView::Range.
///
///     if (auto answer = read.TryNow()) return Reply(*answer);
///     std::move(read).Finish(threads, cancelled, Reply);
///
/// Errors, of both: those of mvcc::Store::Range and auth::ReadPermit::Check.
class RangeRead {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<RangeAnswer>)>;

  RangeRead(RangeReader reader, const Limits& limits) : reader_(std::move(reader)), limits_(limits) {}

  /// Returns nothing if the range is long, or has to come from the disk. To be called once.
  std::optional<absl::StatusOr<RangeAnswer>> TryNow();
  // After TryNow.
  int64_t keys_read() const {
    return reader_.complete() && !reader_.request().count_only ? keys_needed() : reader_.taken();
  }
  int64_t keys_needed() const { return reader_.needed(); }
  /// The memory to reserve until the answer is sent.
  int64_t selection_bytes() const { return reader_.selection_bytes(); }
  /// Whether Finish needs a thread for long reads, and not only the disk.
  bool is_long() const { return first_ == nullptr || !reader_.complete(); }
  /// Releases the database's pages before a wait. Finish then starts over. REQUIRES: is_long()
  void Pause() { first_.reset(); }

  /// Reads the rest without blocking `threads.home`, where `done` runs. Ends with Cancelled soon after
  /// `cancelled` is set. REQUIRES: TryNow returned nothing
  void Finish(const Threads& threads, std::shared_ptr<const std::atomic<bool>> cancelled, Done done) &&;
  /// As Finish, on this thread, which may wait for the disk. Needs no TryNow. Starts over if a compaction
  /// removes the newest revision.
  absl::StatusOr<RangeAnswer> ReadLong(const std::atomic<bool>& cancelled);

 private:
  absl::StatusOr<RangeAnswer> ReadRest(const std::atomic<bool>& cancelled);
  absl::StatusOr<RangeAnswer> AnswerWith(RecordPiece piece);
  absl::Status Conclude(RangeAnswer& answer) const;
  bool IsOvertaken(const absl::Status& status) const;

  RangeReader reader_;
  Limits limits_;
  std::unique_ptr<RecordPiece> first_;  // what TryNow has read
};

}  // namespace kvorum::reads
