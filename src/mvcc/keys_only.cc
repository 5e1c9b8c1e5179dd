#include "mvcc/keys_only.h"

#include <optional>

#include "backend/compressed_record.h"
#include "base/status.h"
#include "mvcc/record_format.h"

namespace kvorum::mvcc {

absl::Status CheckWithoutValue(RangeResult& result, size_t i) {
  const std::optional<backend::CompressedRecord> compressed =
      backend::CompressedRecord::Parse(result.records[i]);
  if (!compressed || result.unchecked[i] == Revision{}) return result.Check(i);
  KVORUM_RETURN_IF_ERROR(
      result.pin->Check(backend::Bucket::kKey, RevisionKey(result.unchecked[i]).view(), result.records[i]));
  result.records[i] = compressed->summary;
  result.unchecked[i] = {};
  return absl::OkStatus();
}

}  // namespace kvorum::mvcc
