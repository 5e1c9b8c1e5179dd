#include "operations/restore/current_records.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/status.h"

namespace kvorum::restore {
namespace {

absl::Status MalformedRecordError() {
  return absl::DataLossError("a key-value record in the database is malformed");
}

/// The revisions of the wanted keys' current records, ascending.
absl::StatusOr<std::vector<mvcc::Revision>> CurrentRevisions(
    backend::ReadView& view, absl::FunctionRef<bool(std::string_view key)> is_wanted) {
  absl::flat_hash_map<std::string, mvcc::Revision> newest;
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
  std::vector<mvcc::Revision> revisions;
  revisions.reserve(newest.size());
  for (const auto& [key, revision] : newest) revisions.push_back(revision);
  std::ranges::sort(revisions, std::less());
  return revisions;
}

}  // namespace

// Reads the records in the order of the database, and fills the map in the order of the keys. In any other
// order, most steps would wait for memory.
absl::StatusOr<Records> CurrentRecords(backend::ReadView& view,
                                       absl::FunctionRef<bool(std::string_view key)> is_wanted) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<mvcc::Revision> revisions, CurrentRevisions(view, is_wanted));
  std::vector<std::pair<std::string, mvcc::Record>> found;
  found.reserve(revisions.size());
  for (const mvcc::Revision revision : revisions) {
    KVORUM_ASSIGN_OR_RETURN(const auto value,
                            view.Get(backend::Bucket::kKey, mvcc::RevisionKey(revision).view()));
    const std::optional<mvcc::Record> record = value ? mvcc::ParseRecord(*value) : std::nullopt;
    if (!record) return MalformedRecordError();
    found.emplace_back(record->key, *record);
  }
  std::ranges::sort(found, {}, &std::pair<std::string, mvcc::Record>::first);
  return Records(std::make_move_iterator(found.begin()), std::make_move_iterator(found.end()));
}

}  // namespace kvorum::restore
