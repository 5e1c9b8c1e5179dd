#include "reads/range_read.h"

#include <utility>

#include "base/status.h"
#include "reads/disk_reads.h"

namespace kvorum::reads {
namespace {

/// How much of a long answer is loaded before it is sent. More might push its beginning out of memory again.
constexpr size_t kMaxLoadedBytes = 256 << 20;
/// A read of the newest revision that a compaction overtakes starts again at a newer one.
constexpr int kMaxAttempts = 5;

}  // namespace

std::optional<absl::StatusOr<RangeAnswer>> RangeRead::TryNow() {
  if (absl::Status status = reader_.Next(limits_.inline_records, limits_.inline_bytes); !status.ok()) {
    return status;
  }
  if (!reader_.complete()) return std::nullopt;
  if (!reader_.checks_later()) return ReadRest(std::atomic<bool>(false));
  RecordPiece piece = reader_.TakePiece();
  if (!FindCold(&piece)) return AnswerWith(std::move(piece));
  cold_ = std::make_unique<RecordPiece>(std::move(piece));
  return std::nullopt;
}

void RangeRead::Finish(const Threads& threads, std::shared_ptr<const std::atomic<bool>> cancelled,
                       Done done) && {
  if (const std::unique_ptr<RecordPiece> cold = std::move(cold_)) {
    return WhenInMemory(threads, std::move(*cold),
                        [read = std::move(*this), done = std::move(done)](RecordPiece loaded) mutable {
                          done(read.AnswerWith(std::move(loaded)));
                        });
  }
  threads.bulk->Post([read = std::move(*this), home = threads.home, cancelled = std::move(cancelled),
                      done = std::move(done)]() mutable {
    home->Post(
        [answer = read.ReadLong(*cancelled), done = std::move(done)]() mutable { done(std::move(answer)); });
  });
}

absl::StatusOr<RangeAnswer> RangeRead::AnswerWith(RecordPiece piece) {
  absl::StatusOr<RangeAnswer> answer(absl::in_place);
  answer->records.Add(std::move(piece));
  answer->more = reader_.more();
  if (absl::Status status = Conclude(*answer); !status.ok()) answer = std::move(status);
  return answer;
}

absl::Status RangeRead::Conclude(RangeAnswer& answer) const {
  answer.revision = reader_.revision();
  answer.count = reader_.count();
  answer.origin = reader_.origin();
  return answer.records.size() <= limits_.checked_bytes ? answer.records.Check() : absl::OkStatus();
}

absl::StatusOr<RangeAnswer> RangeRead::ReadLong(const std::atomic<bool>& cancelled) {
  for (int attempt = 1;; ++attempt) {
    absl::Status status;
    if (attempt > 1 || paused_) {
      reader_.Restart();
      status = reader_.Next(limits_.piece_records, limits_.inline_bytes);
    }
    absl::StatusOr<RangeAnswer> answer = status.ok() ? ReadRest(cancelled) : status;
    const bool overtaken = mvcc::IsCompacted(answer.status()) && reader_.request().revision <= 0;
    if (!overtaken || attempt == kMaxAttempts) return answer;
  }
}

absl::StatusOr<RangeAnswer> RangeRead::ReadRest(const std::atomic<bool>& cancelled) {
  RangeAnswer answer;
  if (reader_.plain()) {
    size_t loaded_bytes = 0;
    KVORUM_RETURN_IF_ERROR(reader_.ForEachPiece(limits_.piece_records, cancelled, [&](RecordPiece piece) {
      if (!reader_.checks_later()) {
        piece.found.records.resize(piece.count);
        return answer.records.AddChecked(std::move(piece.found.records), /*keys_only=*/true);
      }
      // This thread waits for the disk, so that the caller's need not when it copies the records.
      if (loaded_bytes < kMaxLoadedBytes) loaded_bytes += LoadIntoMemory(&piece);
      answer.records.Add(std::move(piece));
    }));
    answer.more = reader_.more();
  } else {
    KVORUM_ASSIGN_OR_RETURN(RangeReader::Selected selected, reader_.Select(limits_.piece_records, cancelled));
    answer.records.AddChecked(std::move(selected.selection.records), reader_.request().keys_only);
    for (std::unique_ptr<backend::ReadView>& pin : selected.pins) answer.records.KeepAlive(std::move(pin));
    answer.more = selected.selection.more;
  }
  KVORUM_RETURN_IF_ERROR(Conclude(answer));
  return answer;
}

}  // namespace kvorum::reads
