#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "store/backend/lmdb_page.h"

namespace kvorum::backend {

/// Checks the pages of LMDB's trees, which have no checksums, to detect missing records. Relies on
/// redundancy: a page stores its own number, the nodes leave no gaps, and the keys ascend within the range
/// from the parent. Safe on any bytes. Errors: DataLoss. Not thread-safe; the pages must not change during
/// this object's life.
class TreeCheck {
 public:
  /// Returns a page, which may be stored in `buffer`.
  using Pages = std::function<absl::StatusOr<std::string_view>(uint64_t number, std::string& buffer)>;
  using Record = lmdb::Page::Node;
  using Visit = absl::FunctionRef<absl::Status(const Record&)>;

  /// `path` is for messages.
  TreeCheck(Pages pages, std::string_view path) : pages_(std::move(pages)), path_(path) {}

  /// Checks all pages, and the number of records.
  absl::Status CheckAll(const lmdb::Tree& tree, Visit visit);
  /// Checks the pages of the keys from `first` to `last` (empty: to the end). Includes the adjacent leaves,
  /// which reveal a wrong key in a branch, and which LMDB may merge. Skips pages that were checked before.
  absl::Status CheckAround(const lmdb::Tree& tree, std::string_view first, std::string_view last);

  absl::Status CorruptionError(uint64_t page, std::string_view reason) const;

 private:
  /// A page as its parent describes it.
  struct PageRef {
    uint64_t number = 0;
    int levels = 0;         ///< 1 for a leaf
    bool has_order = true;  ///< false if the keys are integers
    lmdb::KeyRange range;
    uint64_t reference = 0;  ///< identifies the node that points here

    bool is_leaf() const { return levels == 1; }
    PageRef Child(const lmdb::Page& page, size_t i) const;
  };

  absl::StatusOr<PageRef> RootOf(const lmdb::Tree& tree) const;
  absl::Status CheckPage(const lmdb::Page& page, const PageRef& ref) const;
  absl::Status Walk(const PageRef& ref, Visit visit);
  absl::Status WalkAround(const PageRef& ref, std::string_view first, std::string_view last);

  const Pages pages_;
  const std::string_view path_;
  absl::flat_hash_set<uint64_t> checked_;  // references
};

}  // namespace kvorum::backend
