#include "reads/range_chunks.h"

#include <algorithm>
#include <span>
#include <utility>

#include "apply/read_cost.h"
#include "base/status.h"
#include "reads/disk_reads.h"

namespace kvorum::reads {
namespace {

/// The records of a sorted range. They are copies, because the caller may take its time.
struct SortedCopy {
  Bytes storage;
  apply::RangeSelection selection;
};

/// Reads all of the range: the first record to be sent may be the last one found.
absl::StatusOr<SortedCopy> ReadSorted(RangeReader& reader, const Limits& limits,
                                      const std::atomic<bool>& cancelled) {
  KVORUM_RETURN_IF_ERROR(reader.Next(limits.inline_records, limits.inline_bytes));
  KVORUM_ASSIGN_OR_RETURN(RangeReader::Selected selected, reader.Select(limits.piece_records, cancelled));
  SortedCopy copy{.storage = {}, .selection = std::move(selected.selection)};
  int64_t bytes = 0;
  for (const std::string_view record : copy.selection.records) bytes += std::ssize(record);
  if (bytes > apply::kMaxReadCost.bytes) return apply::ReadsTooMuchError();
  copy.storage = Bytes::Build(bytes, [&copy](char* out) {
    for (std::string_view& record : copy.selection.records) {
      record = {out, record.copy(out, record.size())};
      out += record.size();
    }
  });
  return copy;
}

}  // namespace

struct RangeChunks::State {
  RangeReader reader;
  const std::shared_ptr<const void> request_bytes;
  const Limits limits;
  std::atomic<bool> cancelled{false};
  std::optional<RecordPiece> piece;  // the next chunk, before and after it is loaded
  std::optional<absl::StatusOr<SortedCopy>> sorted;
  size_t sorted_taken = 0;

  State(RangeReader range, std::shared_ptr<const void> bytes, const Limits& given)
      : reader(std::move(range)), request_bytes(std::move(bytes)), limits(given) {}
};

RangeChunks::RangeChunks(RangeReader reader, std::shared_ptr<const void> request_bytes, const Limits& limits)
    : state_(std::make_shared<State>(std::move(reader), std::move(request_bytes), limits)) {}

RangeChunks::~RangeChunks() { state_->cancelled.store(true, std::memory_order_relaxed); }

std::optional<absl::StatusOr<RangeAnswer>> RangeChunks::Next(int64_t records) {
  RangeReader& reader = state_->reader;
  records = std::min(records, state_->limits.piece_records);
  if (state_->sorted) return NextSorted(records);
  if (!reader.plain() && !reader.request().count_only) return std::nullopt;
  if (state_->piece) return AnswerWith(*std::exchange(state_->piece, std::nullopt));
  if (absl::Status status = reader.Next(records); !status.ok()) return status;
  RecordPiece piece = reader.TakePiece();
  if (!reader.checks_later() || !FindCold(&piece)) return AnswerWith(std::move(piece));
  state_->piece = std::move(piece);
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
    state->sorted = ReadSorted(state->reader, state->limits, state->cancelled);
    home->Post(std::move(notify));
  });
}

size_t RangeChunks::held_bytes() const {
  return state_->sorted && state_->sorted->ok() ? (*state_->sorted)->storage.size() : 0;
}

absl::StatusOr<RangeAnswer> RangeChunks::AnswerWith(RecordPiece piece) const {
  const RangeReader& reader = state_->reader;
  RangeAnswer answer{.revision = reader.revision(),
                     .count = reader.count(),
                     .more = reader.more(),
                     .last = reader.complete()};
  if (reader.checks_later()) {
    answer.records.Add(std::move(piece));
  } else {
    piece.found.records.resize(piece.count);
    answer.records.AddChecked(std::move(piece.found.records), /*keys_only=*/true);
  }
  return answer;
}

absl::StatusOr<RangeAnswer> RangeChunks::NextSorted(int64_t records) {
  if (!state_->sorted->ok()) return state_->sorted->status();
  const apply::RangeSelection& selection = (*state_->sorted)->selection;
  const std::span<const std::string_view> rest = std::span(selection.records).subspan(state_->sorted_taken);
  const std::span<const std::string_view> chunk = rest.first(std::min<size_t>(rest.size(), records));
  state_->sorted_taken += chunk.size();
  RangeAnswer answer{.revision = state_->reader.revision(),
                     .count = selection.count,
                     .more = selection.more,
                     .last = chunk.size() == rest.size()};
  answer.records.AddChecked({chunk.begin(), chunk.end()}, state_->reader.request().keys_only);
  return answer;
}

}  // namespace kvorum::reads
