#include "operations/archive/reader/log_reader.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "fmt/format.h"
#include "store/apply/log_clock.h"

namespace kvorum::archive {
namespace {

/// One listing can miss both the pieces that are being merged and the merged piece. The next listing cannot.
constexpr int kMaxListings = 3;
/// A piece can take 32 MiB, and applying pieces is slower than reading them.
constexpr size_t kPiecesAhead = 2;

absl::Status OtherHistory(uint64_t index) {
  return absl::DataLossError(
      fmt::format("the archived log continues with a different history after log entry {}", index));
}

}  // namespace

absl::Status Stitch(Link* end, LogPart* part) {
  if (Compare(part->LinkAt(end->index), *end) == HistoryMatch::kDifferent) return OtherHistory(end->index);
  std::erase_if(part->entries, [end](const raft::Entry& entry) { return entry.index.value() <= end->index; });
  std::erase_if(part->marks, [end](const Position& mark) { return mark.index <= end->index; });
  // Without links, only terms reveal a splice: terms never decrease, and no term starts with a request.
  const raft::Entry& first = part->entries.front();
  const bool is_request = apply::IsRequest(first.type, first.data.view());
  if (end->term != 0 && (first.term.value() < end->term || (first.term.value() > end->term && is_request)))
    return OtherHistory(end->index);
  part->previous = *end;
  *end = part->LinkAt(part->entries.back().index.value());
  return absl::OkStatus();
}

LogReader::LogReader(Target* target, Catalog catalog, const Link& from, uint64_t to)
    : target_(*target), shared_(target), catalog_(std::move(catalog)), end_(from), to_(to) {}

void LogReader::Plan() {
  for (const std::string& name : unusable_) catalog_.Erase(name);
  planned_ = catalog_.After(end_.index);
  const auto last =
      std::ranges::lower_bound(planned_, to_, {}, [](const LogPiece& piece) { return piece.last.index; });
  if (last != planned_.end()) planned_.erase(last + 1, planned_.end());
  next_ = 0;
  ahead_ = std::make_unique<ReadAhead<LogPart>>(
      planned_.size(), kPiecesAhead, [this](size_t i) -> absl::StatusOr<LogPart> {
        KVORUM_ASSIGN_OR_RETURN(const std::string object, shared_.Read(planned_[i].name));
        return DecodeLog(catalog_.cluster, planned_[i], object);
      });
}

absl::StatusOr<std::optional<LogPart>> LogReader::Next() {
  while (end_.index < to_) {
    if (ahead_ == nullptr) Plan();
    absl::StatusOr<std::optional<LogPart>> read = ahead_->Next();
    absl::Status status = read.status();
    std::optional<LogPart> part = std::move(read).value_or(std::nullopt);
    if (part) status = Stitch(&end_, &*part);
    if (part && status.ok()) {
      ++next_;
      last_error_.clear();
      listings_ = 0;
      return part;
    }
    ahead_.reset();
    if (!status.ok() && !IsLost(status)) return status;
    if (ConditionOf(status) == Condition::kCorrupt) {  // another piece may have the same entries
      const LogPiece& piece = planned_[next_];
      unusable_.push_back(piece.name);
      last_error_ = fmt::format("log entries {} to {}: {}", piece.first, piece.last.index, status);
      continue;
    }
    if (++listings_ > kMaxListings) return GapError();
    KVORUM_ASSIGN_OR_RETURN(Catalog listed, ReadCatalog(target_, catalog_.cluster, catalog_.timeline));
    KVORUM_ASSIGN_OR_RETURN(Timeline timeline, ReadTimeline(target_, std::move(listed)));
    catalog_ = std::move(timeline.catalog);
  }
  return std::nullopt;
}

absl::Status LogReader::GapError() const {
  uint64_t next = catalog_.LastIndex() > end_.index ? catalog_.LastIndex() : to_ + 1;
  for (const LogPiece& piece : catalog_.log) {
    if (piece.first > end_.index + 1) next = std::min(next, piece.first);
  }
  for (const BaseBackup& base : catalog_.bases) {
    if (base.at.index > end_.index) next = std::min(next, base.at.index);
  }
  return absl::DataLossError(fmt::format("gap: the changes between log entries {} and {} are missing{}{}",
                                         end_.index, next, last_error_.empty() ? "" : "; ", last_error_));
}

}  // namespace kvorum::archive
