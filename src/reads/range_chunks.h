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

  /// The next chunk, with up to `records`. It has to be copied with Records::Read before the next call.
  /// Returns nothing if the caller has to Wait first. Errors: those of RangeRead, and
  /// apply::ReadsTooMuchError for a sorted range. REQUIRES: the last chunk has not come yet
  std::optional<absl::StatusOr<RangeAnswer>> Next(int64_t records);
  /// Calls `ready` on `threads.home` when Next has something, unless this object is gone by then. REQUIRES:
  /// Next returned nothing
  void Wait(const Threads& threads, absl::AnyInvocable<void()> ready);
  /// The size of a sorted range's copy. Not during Wait.
  size_t held_bytes() const;

 private:
  struct State;

  absl::StatusOr<RangeAnswer> AnswerWith(RecordPiece piece) const;
  absl::StatusOr<RangeAnswer> NextSorted(int64_t records);

  const std::shared_ptr<State> state_;  // shared with the tasks of Wait
};

}  // namespace kvorum::reads
