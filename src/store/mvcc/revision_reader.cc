#include "store/mvcc/revision_reader.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "base/status.h"

namespace kvorum::mvcc {
namespace {

constexpr size_t kBytesPerEncode = 1 << 20;

}  // namespace

absl::StatusOr<RevisionReader::Encoded> RevisionReader::Encode(const EventSelection& selection,
                                                               ChangeSpan changes) const {
  absl::StatusOr<Encoded> encoded = EncodeUnchecked(selection, changes);
  // Checked afterwards, because a compaction can begin to remove records during the read.
  if (history_.oldest_stored_revision() > selection.oldest_revision()) return CompactedError();
  return encoded;
}

absl::StatusOr<RevisionReader::Encoded> RevisionReader::EncodeUnchecked(const EventSelection& selection,
                                                                        ChangeSpan changes) const {
  const std::unique_ptr<backend::ReadView> view = history_.NewView();
  std::vector<HistoryChange> read;
  KVORUM_ASSIGN_OR_RETURN(const Revision next,
                          history_.ReadChanges(*view, {selection.revision, changes.first}, selection.revision,
                                               static_cast<size_t>(changes.end - changes.first),
                                               WatchHistory::Split::kAnywhere, /*wanted=*/{}, &read));
  Encoded encoded{.end = next.main == selection.revision ? std::min(next.sub, changes.end) : changes.end};
  EventPiece piece;
  std::string events;
  const auto close_piece = [&] {
    if (events.empty()) return;
    piece.events = Bytes::Copy(events);
    encoded.pieces.push_back(std::exchange(piece, {}));
    events.clear();
  };
  const KeyRange range{selection.key, selection.end};
  size_t total_bytes = 0;
  for (const HistoryChange& change : read) {
    if (change.revision.sub >= changes.end) break;
    if (!range.contains(change.key) || (change.tombstone ? selection.no_delete : selection.no_put)) continue;
    if (total_bytes >= kBytesPerEncode) {
      encoded.end = change.revision.sub;
      break;
    }
    KVORUM_ASSIGN_OR_RETURN(const Bytes event, EncodeEvent(selection, *view, change));
    if (events.size() + event.size() > EventPiece::kMaxBytes) close_piece();
    if (piece.event_count++ == 0) piece.changes.first = change.revision.sub;
    piece.changes.end = change.revision.sub + 1;
    events += event.view();
    total_bytes += event.size();
  }
  close_piece();
  return encoded;
}

absl::StatusOr<Bytes> RevisionReader::EncodeEvent(const EventSelection& selection, backend::ReadView& view,
                                                  const HistoryChange& change) const {
  std::optional<StoredPut> previous;
  if (selection.with_previous && !change.creates) {
    KVORUM_ASSIGN_OR_RETURN(previous, history_.StoredRecordAt(view, change.key, selection.revision - 1));
  }
  std::string buffer;
  return EncodeChange(view, change, previous, buffer);
}

}  // namespace kvorum::mvcc
