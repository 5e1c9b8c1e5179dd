#include "store/mvcc/watch_history.h"

#include "store/mvcc/record_format.h"

namespace kvorum::mvcc {

absl::StatusOr<Bytes> EncodeChange(backend::ReadView& view, const HistoryChange& change,
                                   const std::optional<StoredPut>& previous) {
  const Record deletion{.key = change.key, .mod_revision = change.revision.main};
  EventLayout layout{.is_deletion = change.tombstone,
                     .record_bytes = change.tombstone ? RecordSize(deletion) : view.PlainSize(change.record)};
  if (previous) layout.previous_bytes = view.PlainSize(previous->stored);
  absl::Status written;
  Bytes event = EncodeEvent(layout, [&](std::span<char> record, std::span<char> before) {
    if (change.tombstone) {
      WriteRecord(deletion, record);
    } else {
      written = view.WritePlain(RevisionKey(change.revision).view(), change.record, record);
    }
    if (previous)
      written.Update(view.WritePlain(RevisionKey(previous->revision).view(), previous->stored, before));
  });
  if (!written.ok()) return written;
  return event;
}

}  // namespace kvorum::mvcc
