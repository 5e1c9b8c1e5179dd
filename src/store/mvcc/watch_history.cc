#include "store/mvcc/watch_history.h"

#include <algorithm>

#include "base/status.h"
#include "store/mvcc/record_format.h"

namespace kvorum::mvcc {
namespace {

absl::Status WritePlain(backend::ReadView& view, const StoredPut& put, std::string& buffer,
                        std::span<char> out) {
  KVORUM_ASSIGN_OR_RETURN(
      const std::string_view record,
      view.Decompress(backend::Bucket::kKey, RevisionKey(put.revision).view(), put.stored, buffer));
  if (record.size() != out.size()) return absl::DataLossError("a record has changed its size");
  std::ranges::copy(record, out.begin());
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Bytes> EncodeChange(backend::ReadView& view, const HistoryChange& change,
                                   const std::optional<StoredPut>& previous, std::string& buffer) {
  const Record deletion{.key = change.key, .mod_revision = change.revision.main};
  EventLayout layout{.is_deletion = change.tombstone,
                     .record_bytes = change.tombstone ? RecordSize(deletion) : view.PlainSize(change.record)};
  if (previous) layout.previous_bytes = view.PlainSize(previous->stored);
  absl::Status written;
  Bytes event = EncodeEvent(layout, [&](std::span<char> record, std::span<char> before) {
    if (change.tombstone) {
      WriteRecord(deletion, record);
    } else {
      written = WritePlain(view, {.revision = change.revision, .stored = change.record}, buffer, record);
    }
    if (previous) written.Update(WritePlain(view, *previous, buffer, before));
  });
  if (!written.ok()) return written;
  return event;
}

}  // namespace kvorum::mvcc
