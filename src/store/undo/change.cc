#include "store/undo/change.h"

#include "base/status.h"
#include "store/mvcc/record_format.h"
#include "store/mvcc/store.h"
#include "store/undo/kubernetes_object.h"

namespace kvorum::undo {

absl::StatusOr<std::optional<Version>> VersionBefore(mvcc::Store& store, std::string_view key,
                                                     int64_t revision, Detail detail) {
  std::optional<Version> found;
  while (true) {
    KVORUM_ASSIGN_OR_RETURN(const mvcc::KeyChanges earlier, store.Changes(key, revision, 1));
    if (earlier.changes.empty() || earlier.changes.front().deleted) return found;
    const std::optional<mvcc::Record> record = mvcc::ParseRecord(earlier.changes.front().record);
    if (!record) return absl::DataLossError("a record of the key is malformed");
    revision = earlier.changes.front().revision.main;
    found = {.value = std::string(detail == Detail::kValue ? record->value : ""),
             .create_revision = record->create_revision,
             .mod_revision = revision,
             .lease = static_cast<int64_t>(record->lease.value())};
    if (!IsBeingDeleted(found->value)) return found;
  }
}

}  // namespace kvorum::undo
