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

/// Reads one range in chunks at a single revision. Holds no database pages between chunks, so the caller may
/// pause for any time. Created by ReadView::Chunks. Not thread-safe.
class RangeChunks {
 public:
  /// The reader's request points into `request_bytes`.
  RangeChunks(RangeReader reader, std::shared_ptr<const void> request_bytes, const Limits& limits);
  /// Cancels the work on other threads.
  ~RangeChunks();

  /// The memory to reserve before the first chunk, until the last one.
  int64_t SelectionBytes();
  /// The next chunk, which ends after `records` or with the record that reaches `max_bytes`. The chunk must
  /// be copied with Records::Read before the next call. Returns nothing if the caller has to Wait first.
  /// Errors: those of RangeRead. REQUIRES: the last chunk has not come yet
  std::optional<absl::StatusOr<RangeAnswer>> Next(int64_t records, size_t max_bytes = SIZE_MAX);
  /// Calls `ready` on `threads.home` when Next has a result, unless this object is destroyed first.
  /// REQUIRES: Next returned nothing
  void Wait(const Threads& threads, absl::AnyInvocable<void()> ready);

 private:
  struct State;

  absl::StatusOr<RangeAnswer> AnswerWith(RecordPiece piece) const;

  const std::shared_ptr<State> state_;  // shared with the tasks of Wait
};

}  // namespace kvorum::reads
