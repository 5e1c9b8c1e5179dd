#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "backend/lmdb_page.h"

namespace kvorum::backend {

/// Checks the pages of LMDB's trees, which have no checksums. A record's checksum shows that it is right;
/// this shows that none is missing. It uses what a page says twice: its own number, nodes that fill it
/// without gaps, and keys that rise within the bounds that its parent gives. Trusts no byte. Errors:
/// DataLoss. Not thread-safe; the pages must not change while it lives.
class TreeCheck {
 public:
  /// Gives a page, which it may put into `buffer`.
  using Pages = std::function<absl::StatusOr<std::string_view>(uint64_t number, std::string& buffer)>;
  using Record = lmdb::Page::Node;
  using Visit = absl::FunctionRef<absl::Status(const Record&)>;

  /// `path` is for messages.
  TreeCheck(Pages pages, std::string_view path) : pages_(std::move(pages)), path_(path) {}

  /// All pages, and the number of records.
  absl::Status All(const lmdb::Tree& tree, Visit visit);
  /// The pages of the keys from `first` to `last` (empty: to the end), and the leaf on either side: a wrong
  /// key in a branch shows there, and LMDB merges with it. Pages that were checked before are not again.
  absl::Status Around(const lmdb::Tree& tree, std::string_view first, std::string_view last);

  absl::Status Damaged(uint64_t page, std::string_view what) const;

 private:
  /// Where a page is expected, as its parent says.
  struct Place {
    uint64_t number = 0;
    int levels = 0;         ///< 1 for a leaf
    bool has_order = true;  ///< false: its keys are numbers
    lmdb::KeyRange range;
    uint64_t reference = 0;  ///< tells the node that points here from all others

    bool is_leaf() const { return levels == 1; }
    Place Child(const lmdb::Page& page, size_t i) const;
  };

  absl::StatusOr<Place> RootOf(const lmdb::Tree& tree) const;
  absl::Status CheckPage(const lmdb::Page& page, const Place& place) const;
  absl::Status Walk(const Place& place, Visit visit);
  absl::Status WalkAround(const Place& place, std::string_view first, std::string_view last);

  const Pages pages_;
  const std::string_view path_;
  absl::flat_hash_set<uint64_t> checked_;  // references
};

}  // namespace kvorum::backend
