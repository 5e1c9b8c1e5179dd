#include "store/mvcc/keys_only.h"

#include <algorithm>
#include <optional>

#include "base/prefetch.h"
#include "base/status.h"
#include "store/backend/compressed_record.h"
#include "store/mvcc/record_format.h"

namespace kvorum::mvcc {

absl::Status CheckWithoutValue(RangeResult& result, size_t i) {
  if (result.unchecked[i] == Revision{}) return absl::OkStatus();
  const RevisionKey key(result.unchecked[i]);
  std::optional<std::string_view> summary = result.pin->SummaryOf(key.view(), result.records[i]);
  if (!summary) {
    constexpr size_t kRecordsAhead = 2;
    if (i + kRecordsAhead < result.records.size())
      Prefetch(result.records[i + kRecordsAhead].data(),
               std::min<size_t>(result.records[i].size(), backend::kPageBytes));
    const auto compressed = backend::CompressedRecord::Parse(result.records[i]);
    if (!compressed) return result.Check(i);
    KVORUM_RETURN_IF_ERROR(result.pin->Check(backend::Bucket::kKey, key.view(), result.records[i]));
    summary = compressed->summary;
  }
  result.records[i] = *summary;
  result.unchecked[i] = {};
  return absl::OkStatus();
}

}  // namespace kvorum::mvcc
