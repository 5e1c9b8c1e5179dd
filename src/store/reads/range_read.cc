#include "store/reads/range_read.h"

#include <utility>

#include "base/status.h"
#include "store/reads/disk_reads.h"

namespace kvorum::reads {
namespace {

/// How much of a long response is loaded before sending. More might evict the first records again.
constexpr size_t kMaxLoadedBytes = 256 << 20;
/// Keys are copied, and can be as long as values.
constexpr size_t kMaxKeysPieceBytes = 32 << 20;
/// A read of the newest revision that a compaction overtakes starts again at a newer one.
constexpr int kMaxAttempts = 5;

}  // namespace

bool RangeRead::IsOvertaken(const absl::Status& status) const {
  return !status.ok() && mvcc::IsCompacted(status) && reader_.request().revision <= 0;
}

std::optional<absl::StatusOr<RangeAnswer>> RangeRead::TryNow() {
  if (reader_.HasLongSelection(limits_.inline_records)) return std::nullopt;
  const bool keys_only = reader_.request().keys_only;
  absl::StatusOr<RecordPiece> piece =
      reader_.Next(limits_.inline_records, keys_only ? limits_.inline_bytes : SIZE_MAX);
  if (piece.ok() && (!reader_.complete() || (!keys_only && FindCold(&*piece)))) {
    first_ = std::make_unique<RecordPiece>(*std::move(piece));
    return std::nullopt;
  }
  std::optional answer(piece.ok() ? AnswerWith(*std::move(piece))
                                  : absl::StatusOr<RangeAnswer>(piece.status()));
  if (IsOvertaken(answer->status())) answer.reset();
  return answer;
}

void RangeRead::Finish(const Threads& threads, std::shared_ptr<const std::atomic<bool>> cancelled,
                       Done done) && {
  if (!is_long()) {
    const std::unique_ptr<RecordPiece> cold = std::move(first_);
    return WhenInMemory(
        threads, std::move(*cold),
        [read = std::move(*this), threads, cancelled, done = std::move(done)](RecordPiece loaded) mutable {
          absl::StatusOr<RangeAnswer> answer = read.AnswerWith(std::move(loaded));
          if (!read.IsOvertaken(answer.status())) return done(std::move(answer));
          std::move(read).Finish(threads, std::move(cancelled), std::move(done));
        });
  }
  threads.bulk->Post([read = std::move(*this), home = threads.home, cancelled = std::move(cancelled),
                      done = std::move(done)]() mutable {
    home->Post(
        [answer = read.ReadLong(*cancelled), done = std::move(done)]() mutable { done(std::move(answer)); });
  });
}

absl::StatusOr<RangeAnswer> RangeRead::AnswerWith(RecordPiece piece) {
  absl::StatusOr<RangeAnswer> answer = reader_.Answer();
  answer->records.Add(std::move(piece), reader_.request().keys_only);
  answer->origin = reader_.origin();
  if (absl::Status status = Conclude(*answer); !status.ok()) answer = std::move(status);
  return answer;
}

absl::Status RangeRead::Conclude(RangeAnswer& answer) const {
  if (answer.records_bytes() <= limits_.checked_bytes) return answer.records.Check();
  RangeOrigin& origin = answer.origin;
  // A page needs nothing after its last key.
  const std::string page_end = answer.more && origin.selected == nullptr ? reader_.origin().next_key : "";
  origin.held =
      origin.store->Hold({origin.range.key, page_end.empty() ? origin.range.end : page_end}, origin.revision);
  return origin.held == nullptr ? mvcc::CompactedError() : absl::OkStatus();
}

absl::StatusOr<RangeAnswer> RangeRead::ReadLong(const std::atomic<bool>& cancelled) {
  for (int attempt = 1;; ++attempt) {
    absl::StatusOr<RangeAnswer> answer = ReadRest(cancelled);
    if (!IsOvertaken(answer.status()) || attempt == kMaxAttempts) return answer;
  }
}

absl::StatusOr<RangeAnswer> RangeRead::ReadRest(const std::atomic<bool>& cancelled) {
  const bool keys_only = reader_.request().keys_only;
  Records records;
  RangeOrigin origin;
  size_t loaded_bytes = 0;
  const auto add = [&](RecordPiece piece) {
    // Blocks on the disk here, so that the caller's thread can copy the records without blocking.
    if (!keys_only && loaded_bytes < kMaxLoadedBytes) loaded_bytes += LoadIntoMemory(&piece);
    if (records.count() > 0 && records.held_bytes() >= limits_.kept_bytes) {
      origin.rest_bytes += apply::KvFieldsSize(piece.found, piece.count, keys_only).value();
      return;
    }
    records.Add(std::move(piece), keys_only);
    origin = reader_.origin();
  };
  first_ == nullptr ? reader_.Restart() : add(std::move(*std::exchange(first_, nullptr)));
  while (!reader_.complete()) {
    if (cancelled.load(std::memory_order_relaxed)) return absl::CancelledError("context canceled");
    KVORUM_ASSIGN_OR_RETURN(RecordPiece piece,
                            reader_.Next(limits_.piece_records, keys_only ? kMaxKeysPieceBytes : SIZE_MAX));
    add(std::move(piece));
  }
  RangeAnswer answer = reader_.Answer();
  answer.records = std::move(records);
  answer.origin = std::move(origin);
  KVORUM_RETURN_IF_ERROR(Conclude(answer));
  return answer;
}

}  // namespace kvorum::reads
