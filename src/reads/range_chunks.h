#pragma once

#include <atomic>
#include <memory>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "reads/limits.h"
#include "reads/range_reader.h"
#include "reads/records.h"
#include "reads/threads.h"

namespace kvorum::reads {

/// One range in chunks, all of one revision, for a caller who may take any time between them. It holds no
/// page of the database meanwhile. Made by ReadView::Chunks; used on one thread.
class RangeChunks {
 public:
  /// `request_bytes` is what the reader's request points into.
  RangeChunks(RangeReader reader, std::shared_ptr<const void> request_bytes, const Limits& limits);
  /// Ends what runs on other threads.
  ~RangeChunks();

  /// The memory to reserve before the first chunk, until the last one.
  int64_t SelectionBytes();
  /// The next chunk, which ends after `records` or with the record that reaches `max_bytes`. It has to be
  /// copied with Records::Read before the next call. Returns nothing if the caller has to Wait first. Errors:
  /// those of RangeRead. REQUIRES: the last chunk has not come yet
  std::optional<absl::StatusOr<RangeAnswer>> Next(int64_t records, size_t max_bytes = SIZE_MAX);
  /// Calls `ready` on `threads.home` when Next has something, unless this object is gone by then. REQUIRES:
  /// Next returned nothing
  void Wait(const Threads& threads, absl::AnyInvocable<void()> ready);

 private:
  struct State;

  absl::StatusOr<RangeAnswer> AnswerWith(RecordPiece piece) const;

  const std::shared_ptr<State> state_;  // shared with the tasks of Wait
};

}  // namespace kvorum::reads
