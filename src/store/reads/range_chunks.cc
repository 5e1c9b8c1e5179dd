#include "store/reads/range_chunks.h"

#include <algorithm>
#include <utility>

#include "store/reads/disk_reads.h"

namespace kvorum::reads {

struct RangeChunks::State {
  RangeReader reader;
  const std::shared_ptr<const void> request_bytes;
  const Limits limits;
  std::atomic<bool> cancelled{false};
  std::optional<RecordPiece> piece;  // the next chunk, loaded or not
  absl::Status selected;

  State(RangeReader range, std::shared_ptr<const void> bytes, const Limits& given)
      : reader(std::move(range)), request_bytes(std::move(bytes)), limits(given) {}
};

RangeChunks::RangeChunks(RangeReader reader, std::shared_ptr<const void> request_bytes, const Limits& limits)
    : state_(std::make_shared<State>(std::move(reader), std::move(request_bytes), limits)) {}

RangeChunks::~RangeChunks() { state_->cancelled.store(true, std::memory_order_relaxed); }

int64_t RangeChunks::SelectionBytes() {
  return state_->reader.HasLongSelection(state_->limits.inline_records) ? state_->reader.selection_bytes()
                                                                        : 0;
}

std::optional<absl::StatusOr<RangeAnswer>> RangeChunks::Next(int64_t records, size_t max_bytes) {
  RangeReader& reader = state_->reader;
  if (!state_->selected.ok()) return state_->selected;
  if (reader.HasLongSelection(state_->limits.inline_records)) return std::nullopt;
  if (state_->piece) return AnswerWith(*std::exchange(state_->piece, std::nullopt));
  absl::StatusOr<RecordPiece> piece = reader.Next(std::min(records, state_->limits.piece_records), max_bytes);
  if (!piece.ok()) return piece.status();
  if (reader.request().keys_only || !FindCold(&*piece)) return AnswerWith(*std::move(piece));
  state_->piece = *std::move(piece);
  return std::nullopt;
}

void RangeChunks::Wait(const Threads& threads, absl::AnyInvocable<void()> ready) {
  auto notify = [state = state_, ready = std::move(ready)]() mutable {
    if (!state->cancelled.load(std::memory_order_relaxed)) ready();
  };
  if (state_->piece) {
    return WhenInMemory(threads, *std::exchange(state_->piece, std::nullopt),
                        [state = state_, notify = std::move(notify)](RecordPiece loaded) mutable {
                          state->piece = std::move(loaded);
                          notify();
                        });
  }
  threads.bulk->Post([state = state_, home = threads.home, notify = std::move(notify)]() mutable {
    if (!state->cancelled.load(std::memory_order_relaxed)) state->selected = state->reader.Select();
    home->Post(std::move(notify));
  });
}

absl::StatusOr<RangeAnswer> RangeChunks::AnswerWith(RecordPiece piece) const {
  RangeAnswer answer = state_->reader.Answer();
  answer.records.Add(std::move(piece), state_->reader.request().keys_only);
  return answer;
}

}  // namespace kvorum::reads
