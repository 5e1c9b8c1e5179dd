#pragma once

#include <cstddef>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "store/backend/backend.h"
#include "store/mvcc/key_history.h"

namespace kvorum::mvcc {

inline KeyHistory::Item PutAt(Revision revision) {
  return {.main = revision.main, .sub = static_cast<uint32_t>(revision.sub), .tombstone = 0};
}

/// The size of a located record after decompression.
inline size_t PlainSizeOf(const backend::ReadView& view, const backend::Located& record) {
  return record.checked ? record.value.size() : view.PlainSize(record.value);
}

/// Locates the records of `count` changes, which is faster than one ReadView::Locate for each. Calls `visit`
/// once for each position, in no particular order. Errors: those of ReadView::Locate.
absl::Status LocateRecords(
    backend::ReadView& view, size_t count, absl::FunctionRef<KeyHistory::Item(size_t position)> change_at,
    absl::FunctionRef<void(size_t position, const std::optional<backend::Located>& record)> visit);

}  // namespace kvorum::mvcc
