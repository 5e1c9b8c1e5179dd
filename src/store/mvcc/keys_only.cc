#include "store/mvcc/keys_only.h"

#include <algorithm>
#include <optional>
#include <utility>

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

bool IndexedRecords::Add(const IndexedKey& key, Revision revision, KeyIndex::LifeOf life) {
  // Keys can be as long as values, and this copy is made under the lock of the index.
  constexpr size_t kMaxKeyBytes = 512;
  if (key.needs_record != 0 || key.size > kMaxKeyBytes) {
    sizes_.push_back(0);
    return false;
  }
  const auto [created, version] = life();
  const Record record{
      .key = key.view(), .create_revision = created, .mod_revision = revision.main, .version = version};
  const size_t size = sizes_.emplace_back(static_cast<uint16_t>(RecordSize(record)));
  encoded_.resize(encoded_.size() + size);
  WriteRecord(record, std::span(encoded_).last(size));
  return true;
}

void IndexedRecords::MoveInto(RangeResult& result) {
  std::string_view rest = result.pin->Keep(std::move(encoded_));
  const auto read = std::exchange(result.records, std::vector<std::string_view>(sizes_.size()));
  const auto unchecked = std::exchange(result.unchecked, std::vector<Revision>(sizes_.size()));
  for (size_t i = 0, next_read = 0; i < sizes_.size(); ++i) {
    if (sizes_[i] == 0) {
      result.records[i] = read[next_read];
      result.unchecked[i] = unchecked[next_read++];
    } else {
      result.records[i] = rest.substr(0, sizes_[i]);
      rest.remove_prefix(sizes_[i]);
    }
  }
}

}  // namespace kvorum::mvcc
