#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "store/auth/store.h"
#include "store/mvcc/store.h"
#include "store/reads/usage.h"
#include "store/undo/change.h"

namespace kvorum::reads {

/// Lists and searches the key names that one caller may read. Each call does bounded work, however many keys
/// there are. Created by ReadView. Thread-safe.
class KeyTree {
 public:
  /// A key, or all keys that begin with a name.
  struct Entry {
    std::string name;
    bool is_prefix = false;
    int64_t keys = 1;
    int64_t mod_revision = 0;  ///< of a key
  };
  struct Page {
    std::vector<Entry> entries;
    std::string next;  ///< the `from` of the next page; empty on the last page
    int64_t keys = 0;  ///< Level: the keys under the prefix. Search: the keys examined
  };

  /// Lists the names under `prefix` up to the next `separator`, starting at `from`. Each listed prefix
  /// includes further segments that all of its keys share. Errors, also of Search: those of
  /// auth::ReadPermit::Check. REQUIRES, also for Search: `limit` > 0
  absl::StatusOr<Page> Level(std::string_view prefix, std::string_view separator, std::string_view from,
                             size_t limit) const;
  struct Change {
    std::string key;
    int64_t revision = 0;
    bool created = false;
    bool deleted = false;
    size_t value_bytes = 0;
    std::string value{};  ///< see LogQuery::value_prefix
    std::optional<undo::Version> previous{};
  };
  struct Changes {
    std::vector<Change> changes;  ///< the newest first
    bool more = false;            ///< older changes exist
  };
  /// The last `limit` changes after a revision. Errors: as Level, and DataLoss.
  absl::StatusOr<Changes> Recent(int64_t after, size_t limit, std::string_view prefix = "") const;

  struct LogQuery {
    std::string prefix;
    std::string value_prefix;  ///< unless empty, changes of keys with this prefix include the value
    mvcc::Revision from;       ///< zero: the first revision after the last compaction
    int64_t to = 0;            ///< 0: the current revision
    /// Of the deletions up to `detail_to`.
    undo::Detail detail = undo::Detail::kNone;
    int64_t detail_to = INT64_MAX;
  };
  struct LogPage {
    std::vector<Change> changes{};  ///< the oldest first
    mvcc::Revision next{};          ///< the `from` of the next page; zero on the last page
    int64_t compact_revision = 0;
  };
  /// Errors: as Recent, and CompactedError.
  absl::StatusOr<LogPage> Log(const LogQuery& query) const;

  /// See undo::VersionBefore. Errors: as Log. REQUIRES: Log has returned that deletion
  absl::StatusOr<undo::Version> VersionBefore(std::string_view key, int64_t revision,
                                              undo::Detail detail) const;

  /// Sums the record sizes of one page of keys, without reading values. Errors: as Recent.
  absl::StatusOr<Usage> Measure(const UsageQuery& query) const;

  /// Finds the keys that contain `text`, ignoring ASCII case, starting at `from`.
  absl::StatusOr<Page> Search(std::string_view text, std::string_view from, size_t limit) const;

 private:
  friend class ReadView;
  KeyTree(mvcc::Store* store, auth::Store::Reach reach) : store_(store), reach_(std::move(reach)) {}

  int64_t Count(std::string_view from, std::string_view to) const;
  /// The first readable key in [from, to).
  std::optional<Entry> First(std::string_view from, std::string_view to) const;
  /// One entry for all keys under `prefix`, named by their longest common prefix that ends in `separator`.
  Entry GroupUnder(std::string prefix, std::string_view first_key, std::string_view separator) const;

  mvcc::Store* const store_;
  const auth::Store::Reach reach_;
};

}  // namespace kvorum::reads
