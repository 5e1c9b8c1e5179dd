#include "store/reads/key_tree.h"

#include <algorithm>
#include <cstring>
#include <deque>
#include <iterator>

#include "absl/strings/ascii.h"
#include "base/status.h"

namespace kvorum::reads {
namespace {

/// The keys that a search examines per acquisition of the index's lock, and per page.
constexpr size_t kKeysPerLock = 1024;
constexpr int64_t kKeysPerSearch = 256 * kKeysPerLock;
/// A page also ends after this many bytes of key names.
constexpr size_t kNameBytesPerPage = size_t{32} << 20;

/// Limits of Recent and Log.
constexpr int64_t kRevisionsPerRead = 256;
constexpr size_t kChangesPerCall = 20'000;
/// A record counts as one more change per this many bytes.
constexpr size_t kBytesPerChange = 4096;
constexpr size_t kLogBytesPerPage = size_t{1} << 20;

constexpr int64_t kRecordsPerUsage = 32 * kKeysPerLock;

constexpr std::string_view kOpenEnd("\0", 1);

KeyTree::Change CopyOf(const mvcc::Store::ChangeView& change) {
  return {.key = std::string(change.key),
          .revision = change.revision.main,
          .created = change.created,
          .deleted = change.deleted,
          .value_bytes = change.value.size()};
}

/// The exclusive end of the keys with `prefix`; empty if unbounded.
std::string EndOf(std::string_view prefix) {
  std::string end(prefix);
  while (!end.empty() && static_cast<unsigned char>(end.back()) == 0xff) end.pop_back();
  if (!end.empty()) end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return end;
}

/// The smaller of two range ends. An empty end is unbounded.
std::string_view Earlier(std::string_view a, std::string_view b) {
  if (a.empty() || b.empty()) return a.empty() ? b : a;
  return std::min(a, b);
}

/// Whether `name` contains `lower`, ignoring case. Takes linear time, unlike std::search.
bool Contains(std::string_view name, std::string_view lower, std::string* scratch) {
  scratch->resize(name.size());
  std::transform(name.begin(), name.end(), scratch->begin(), &absl::ascii_tolower);
  return ::memmem(scratch->data(), scratch->size(), lower.data(), lower.size()) != nullptr;
}

/// Calls `visit(begin, end)` for each interval of `keys` within [from, to), until `visit` returns false.
template <typename Visit>
void ForEachPart(const auth::RangeSet& keys, std::string_view from, std::string_view to, Visit visit) {
  for (const auth::RangeSet::Interval& interval : keys.intervals()) {
    if (!to.empty() && to.compare(interval.from) <= 0) return;
    const std::string_view begin = std::max<std::string_view>(from, interval.from);
    const std::string_view end = Earlier(to, interval.to);
    if (!end.empty() && begin >= end) continue;
    if (!visit(begin, end.empty() ? kOpenEnd : end)) return;
  }
}

}  // namespace

absl::StatusOr<Usage> KeyTree::Measure(const UsageQuery& query) const {
  Usage usage;
  int64_t records = 0;
  size_t name_bytes = 0;
  const auto add = [&](const mvcc::RevisionSize& record) {
    ++records;
    name_bytes += record.key.size();
    usage.Add(query, record);
  };
  absl::Status status;
  const auto measure = [&](std::string_view begin, std::string_view end) {
    std::optional next = mvcc::SizeCursor{.key = std::string(begin),
                                          .revision = begin == query.from.key ? query.from.revision : 0};
    while (next) {
      if (records >= kRecordsPerUsage || name_bytes >= kNameBytesPerPage) {
        usage.next = *std::move(next);
        return false;
      }
      auto visited = store_->VisitSizes(*next, end, query.with_history(), add);
      status = visited.status();
      if (!status.ok()) return false;
      next = *std::move(visited);
    }
    return true;
  };
  ForEachPart(reach_.keys, std::max(query.prefix, query.from.key), EndOf(query.prefix), measure);
  KVORUM_RETURN_IF_ERROR(status);
  KVORUM_RETURN_IF_ERROR(reach_.permit.Check());
  usage.KeepLargest(query.order);
  return usage;
}

int64_t KeyTree::Count(std::string_view from, std::string_view to) const {
  int64_t count = 0;
  ForEachPart(reach_.keys, from, to, [&](std::string_view begin, std::string_view end) {
    count += store_->CountKeys({begin, end});
    return true;
  });
  return count;
}

std::optional<KeyTree::Entry> KeyTree::First(std::string_view from, std::string_view to) const {
  std::optional<Entry> first;
  ForEachPart(reach_.keys, from, to, [&](std::string_view begin, std::string_view end) {
    store_->VisitKeys({begin, end}, 1, [&first](std::string_view key, mvcc::Revision revision) {
      first = Entry{.name = std::string(key), .mod_revision = revision.main};
    });
    return !first.has_value();
  });
  return first;
}

KeyTree::Entry KeyTree::GroupUnder(std::string prefix, std::string_view first_key,
                                   std::string_view separator) const {
  const int64_t keys = Count(prefix, EndOf(prefix));
  std::vector<std::string_view> longer;
  for (size_t at = prefix.size(); (at = first_key.find(separator, at)) != std::string_view::npos;) {
    at += separator.size();
    longer.push_back(first_key.substr(0, at));
  }
  const auto unshared = std::ranges::partition_point(
      longer, [&](std::string_view name) { return Count(name, EndOf(name)) == keys; });
  if (unshared != longer.begin()) prefix = *std::prev(unshared);
  return {.name = std::move(prefix), .is_prefix = true, .keys = keys};
}

absl::StatusOr<KeyTree::Page> KeyTree::Level(std::string_view prefix, std::string_view separator,
                                             std::string_view from, size_t limit) const {
  const std::string end = EndOf(prefix);
  Page page{.keys = Count(prefix, end)};
  std::string cursor(std::max(prefix, from));
  size_t bytes = 0;
  while (std::optional<Entry> first = First(cursor, end)) {
    if (page.entries.size() == limit || bytes >= kNameBytesPerPage) {
      page.next = std::move(cursor);
      break;
    }
    bytes += first->name.size();
    const size_t part = first->name.find(separator, prefix.size());
    if (part == std::string::npos) {
      cursor = first->name + '\0';
      page.entries.push_back(*std::move(first));
      continue;
    }
    const std::string group = first->name.substr(0, part + separator.size());
    page.entries.push_back(GroupUnder(group, first->name, separator));
    cursor = EndOf(group);
    if (cursor.empty()) break;
  }
  KVORUM_RETURN_IF_ERROR(reach_.permit.Check());
  return page;
}

absl::StatusOr<KeyTree::Changes> KeyTree::Recent(int64_t after, size_t limit, std::string_view prefix) const {
  const int64_t current = store_->current_revision();
  const int64_t begin = std::max<int64_t>({std::min(after, current), store_->compact_revision() - 1, 0}) + 1;
  Changes recent;
  size_t seen = 0;
  int64_t revisions = kRevisionsPerRead;
  // Records are sorted by revision, and are read in batches from the newest backwards.
  for (int64_t to = current; to >= begin && !recent.more;) {
    const int64_t from = std::max(begin, to - revisions + 1);
    std::deque<Change> piece;
    size_t read = 0;
    const auto visit = [&](const mvcc::Store::ChangeView& change) {
      read += 1 + (change.key.size() + change.value.size()) / kBytesPerChange;
      if (!change.key.starts_with(prefix) || !reach_.keys.Contains(change.key, {}))
        return read < kChangesPerCall;
      piece.push_back(CopyOf(change));
      if (piece.size() + recent.changes.size() > limit) {
        recent.more = true;
        piece.pop_front();
      }
      return read < kChangesPerCall;
    };
    KVORUM_RETURN_IF_ERROR(store_->VisitChanges({.main = from}, to, visit));
    if (read >= kChangesPerCall && from < to) {  // the batch ended before the newest changes
      revisions = (to - from + 1) / 2;
      recent.more = false;
      continue;
    }
    to = from - 1;
    seen += read;
    recent.changes.insert(recent.changes.end(), std::make_move_iterator(piece.rbegin()),
                          std::make_move_iterator(piece.rend()));
    if (seen >= kChangesPerCall) recent.more = true;
  }
  KVORUM_RETURN_IF_ERROR(reach_.permit.Check());
  return recent;
}

absl::StatusOr<KeyTree::LogPage> KeyTree::Log(const LogQuery& query) const {
  LogPage page{.compact_revision = std::max<int64_t>(store_->compact_revision(), 0)};
  const mvcc::Revision from = query.from.main > 0 ? query.from : mvcc::Revision{page.compact_revision + 1, 0};
  const int64_t to = std::min(query.to > 0 ? query.to : INT64_MAX, store_->current_revision());
  size_t read = 0;
  size_t bytes = 0;
  std::vector<mvcc::Revision> positions;
  const auto visit = [&](const mvcc::Store::ChangeView& change) {
    if (read >= kChangesPerCall || bytes >= kLogBytesPerPage) {
      page.next = change.revision;
      return false;
    }
    read += 1 + (change.key.size() + change.value.size()) / kBytesPerChange;
    if (!change.key.starts_with(query.prefix) || !reach_.keys.Contains(change.key, {})) return true;
    Change& copy = page.changes.emplace_back(CopyOf(change));
    positions.push_back(change.revision);
    if (!query.value_prefix.empty() && change.key.starts_with(query.value_prefix)) copy.value = change.value;
    bytes += sizeof copy + copy.key.size() + copy.value.size();
    return true;
  };
  if (from.main <= to) KVORUM_RETURN_IF_ERROR(store_->VisitChanges(from, to, visit));
  bytes = 0;
  for (size_t i = 0; i < page.changes.size() && query.detail != undo::Detail::kNone; ++i) {
    if (bytes >= kLogBytesPerPage) {
      page.next = positions[i];
      page.changes.resize(i);
    } else if (Change& change = page.changes[i]; change.deleted && change.revision <= query.detail_to) {
      KVORUM_ASSIGN_OR_RETURN(change.previous,
                              undo::VersionBefore(*store_, change.key, change.revision, query.detail));
      if (change.previous) bytes += change.previous->value.size();
    }
  }
  KVORUM_RETURN_IF_ERROR(reach_.permit.Check());
  // Checked last, because a compaction may have begun during the visit.
  if (from.main <= store_->compact_revision()) return mvcc::CompactedError();
  return page;
}

absl::StatusOr<undo::Version> KeyTree::VersionBefore(std::string_view key, int64_t revision,
                                                     undo::Detail detail) const {
  KVORUM_ASSIGN_OR_RETURN(std::optional<undo::Version> version,
                          undo::VersionBefore(*store_, key, revision, detail));
  KVORUM_RETURN_IF_ERROR(reach_.permit.Check());
  if (!version) return mvcc::CompactedError();
  return *std::move(version);
}

absl::StatusOr<KeyTree::Page> KeyTree::Search(std::string_view text, std::string_view from,
                                              size_t limit) const {
  std::string lower(text);
  std::transform(lower.begin(), lower.end(), lower.begin(), &absl::ascii_tolower);
  Page page;
  size_t bytes = 0;
  std::vector<Entry> copied;
  std::string scratch;
  ForEachPart(reach_.keys, from, "", [&](std::string_view begin, std::string_view end) {
    std::optional<std::string> next(begin);
    while (next) {
      if (page.entries.size() >= limit || page.keys >= kKeysPerSearch || bytes >= kNameBytesPerPage) {
        page.next = *std::move(next);
        return false;
      }
      const std::string at = *std::move(next);
      copied.clear();
      next = store_->VisitKeys({at, end}, kKeysPerLock, [&](std::string_view key, mvcc::Revision revision) {
        copied.push_back({.name = std::string(key), .mod_revision = revision.main});
      });
      for (Entry& entry : copied) {
        ++page.keys;
        bytes += entry.name.size();
        if (Contains(entry.name, lower, &scratch)) page.entries.push_back(std::move(entry));
      }
    }
    return true;
  });
  if (page.entries.size() > limit) {
    page.next = page.entries[limit].name;
    page.entries.resize(limit);
  }
  KVORUM_RETURN_IF_ERROR(reach_.permit.Check());
  return page;
}

}  // namespace kvorum::reads
