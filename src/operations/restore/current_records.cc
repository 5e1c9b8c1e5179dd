#include "operations/restore/current_records.h"

#include <optional>

#include "base/status.h"

namespace kvorum::restore {
namespace {

absl::Status MalformedRecordError() {
  return absl::DataLossError("a key-value record in the database is malformed");
}

}  // namespace

absl::StatusOr<Records> CurrentRecords(backend::ReadView& view,
                                       absl::FunctionRef<bool(std::string_view key)> is_wanted) {
  std::map<std::string, mvcc::Revision, std::less<>> newest;
  absl::Status parsed;
  const auto take = [&](std::string_view stored_key, std::string_view value) {
    const auto at = mvcc::ParseRevisionKey(stored_key);
    const auto record = mvcc::ParseRecord(value);
    if (!at || !record) {
      parsed = MalformedRecordError();
    } else if (at->tombstone) {
      newest.erase(std::string(record->key));
    } else if (!record->key.empty() && is_wanted(record->key)) {
      newest[std::string(record->key)] = at->revision;
    }
    return parsed.ok();
  };
  KVORUM_RETURN_IF_ERROR(view.Scan(backend::Bucket::kKey, {}, {}, take));
  KVORUM_RETURN_IF_ERROR(parsed);
  Records records;
  for (const auto& [key, revision] : newest) {
    KVORUM_ASSIGN_OR_RETURN(const auto value,
                            view.Get(backend::Bucket::kKey, mvcc::RevisionKey(revision).view()));
    const std::optional<mvcc::Record> record = value ? mvcc::ParseRecord(*value) : std::nullopt;
    if (!record) return MalformedRecordError();
    records.emplace(key, *record);
  }
  return records;
}

}  // namespace kvorum::restore
