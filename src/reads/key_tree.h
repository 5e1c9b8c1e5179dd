#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "auth/store.h"
#include "mvcc/store.h"

namespace kvorum::reads {

/// The names of the keys that one caller may read, as a tree and to be searched. It reads a
/// bounded piece at a time, so that a million keys take no longer to show than a hundred. Made by a ReadView.
/// Thread-safe.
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
    std::string next;  ///< where to go on; empty: these were the last
    int64_t keys = 0;  ///< of a level: below its prefix; of a search: looked at
  };

  /// The entries of one level, from the name `from` on: what follows `prefix` up to the next `separator`. A
  /// prefix whose keys have more parts in common is shown with them. Errors, of both: those of
  /// auth::ReadPermit::Check. REQUIRES, of both: most > 0
  absl::StatusOr<Page> Level(std::string_view prefix, std::string_view separator, std::string_view from,
                             size_t most) const;
  struct Change {
    std::string key;
    int64_t revision = 0;
    bool created = false;
    bool deleted = false;
    size_t value_bytes = 0;
  };
  struct Changes {
    std::vector<Change> changes;  ///< the newest first
    bool more = false;            ///< there are others, before these
  };
  /// The last `most` changes after a revision. Errors besides: DataLoss.
  absl::StatusOr<Changes> Recent(int64_t after, size_t most, std::string_view prefix = "") const;

  struct Size {
    std::string name;
    int64_t keys = 0;
    int64_t bytes = 0;
  };
  struct Usage {
    Size all;
    std::vector<Size> prefixes;  ///< the largest ones one level down, and the first and the last one
    std::string next;            ///< as of a Page
  };
  /// The sizes of the records of some keys with a prefix, from the key `from` on. Values are not read. While
  /// keys come and go, a size may be counted for a neighbour. Errors: as Recent.
  absl::StatusOr<Usage> Measure(std::string_view prefix, std::string_view from) const;

  /// Keys with `text` in their name, Latin letters in either case, from the key `from` on.
  absl::StatusOr<Page> Search(std::string_view text, std::string_view from, size_t most) const;

 private:
  friend class ReadView;
  KeyTree(mvcc::Store* store, auth::Store::Reach reach) : store_(store), reach_(std::move(reach)) {}

  int64_t Count(std::string_view from, std::string_view to) const;
  /// The first key from `from` on, before `to`.
  std::optional<Entry> First(std::string_view from, std::string_view to) const;
  /// All keys that begin with `prefix`, under the longest name that ends with `separator` and that they
  /// share.
  Entry Together(std::string prefix, std::string_view first_key, std::string_view separator) const;

  mvcc::Store* const store_;
  const auth::Store::Reach reach_;
};

}  // namespace kvorum::reads
