#include "store/mvcc/record_lookup.h"

#include <algorithm>
#include <array>
#include <span>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "base/status.h"
#include "store/mvcc/record_format.h"

namespace kvorum::mvcc {
namespace {

using LocatedVisitor = absl::FunctionRef<void(size_t, const std::optional<backend::Located>&)>;

struct WantedRecord {
  KeyHistory::Item change;
  size_t position;
};

constexpr size_t kLookupsAtOnce = 32;

/// Whether most of the records are too far apart to share a page.
bool AreScattered(std::span<const WantedRecord> group) {
  constexpr int64_t kNearChanges = 2;
  size_t far = 0;
  for (size_t i = 1; i < group.size(); ++i) {
    const KeyHistory::Item& before = group[i - 1].change;
    const KeyHistory::Item& change = group[i].change;
    const int64_t distance =
        change.main == before.main ? change.sub - before.sub : change.main - before.main + change.sub;
    if (distance > kNearChanges) ++far;
  }
  return far > kLookupsAtOnce / 4;
}

absl::Status LocateOne(backend::ReadView& view, const WantedRecord& wanted, LocatedVisitor visit) {
  const RevisionKey key(wanted.change.revision(), wanted.change.tombstone != 0);
  KVORUM_ASSIGN_OR_RETURN(const std::optional<backend::Located> record,
                          view.Locate(backend::Bucket::kKey, key.view()));
  visit(wanted.position, record);
  return absl::OkStatus();
}

absl::Status LocateGroup(backend::ReadView& view, std::span<const WantedRecord> group, LocatedVisitor visit) {
  absl::InlinedVector<RevisionKey, kLookupsAtOnce> stored_keys;
  std::array<std::string_view, kLookupsAtOnce> keys;
  std::array<std::optional<backend::Located>, kLookupsAtOnce> records;
  for (size_t i = 0; i < group.size(); ++i)
    keys[i] = stored_keys.emplace_back(group[i].change.revision(), group[i].change.tombstone != 0).view();
  KVORUM_RETURN_IF_ERROR(
      view.LocateScattered(std::span(keys).first(group.size()), std::span(records).first(group.size())));
  for (size_t i = 0; i < group.size(); ++i) visit(group[i].position, records[i]);
  return absl::OkStatus();
}

}  // namespace

absl::Status LocateRecords(backend::ReadView& view, size_t count,
                           absl::FunctionRef<KeyHistory::Item(size_t position)> change_at,
                           LocatedVisitor visit) {
  if (count == 1) return LocateOne(view, {.change = change_at(0), .position = 0}, visit);
  // The database is sorted by revision, and finds a neighbour of the previous record fastest.
  std::vector<WantedRecord> wanted;
  wanted.reserve(count);
  for (size_t i = 0; i < count; ++i) wanted.push_back({.change = change_at(i), .position = i});
  const auto is_older = [](const WantedRecord& a, const WantedRecord& b) {
    return a.change.revision() < b.change.revision();
  };
  if (!std::ranges::is_sorted(wanted, is_older)) std::ranges::sort(wanted, is_older);
  for (size_t at = 0; at < count; at += kLookupsAtOnce) {
    const auto group = std::span(wanted).subspan(at, std::min(kLookupsAtOnce, count - at));
    if (AreScattered(group)) {
      KVORUM_RETURN_IF_ERROR(LocateGroup(view, group, visit));
      continue;
    }
    for (const WantedRecord& one : group) KVORUM_RETURN_IF_ERROR(LocateOne(view, one, visit));
  }
  return absl::OkStatus();
}

}  // namespace kvorum::mvcc
