#include "store/backend/tree_check.h"

#include <algorithm>

#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::backend {
namespace {

/// Whether the keys from index `first` on ascend within `range`.
bool AreKeysInOrder(const lmdb::Page& page, size_t first, const lmdb::KeyRange& range) {
  std::string_view previous = range.from;
  for (size_t i = first; i < page.node_count(); ++i) {
    const std::string_view key = page.key(i);
    if (i == first ? key < previous : key <= previous) return false;
    previous = key;
  }
  return range.to.empty() || previous < range.to;
}

}  // namespace

TreeCheck::PageRef TreeCheck::PageRef::Child(const lmdb::Page& page, size_t i) const {
  constexpr int kIndexBits = 16;
  return {.number = page.child(i),
          .levels = levels - 1,
          .has_order = has_order,
          .range = page.ChildRange(i, range),
          .reference = number << kIndexBits | i};
}

absl::Status TreeCheck::CheckPage(const lmdb::Page& page, const PageRef& ref) const {
  const auto error = [&](std::string_view reason) { return CorruptionError(ref.number, reason); };
  const lmdb::PageHead& head = page.head();
  const bool is_leaf = ref.is_leaf();
  if (head.number != ref.number) return error("has the wrong page number");
  if (head.flags != (is_leaf ? lmdb::kLeafPage : lmdb::kBranchPage)) return error("is of the wrong kind");
  if (page.node_count() == 0 || head.offsets_end % 2 != 0 || head.offsets_end > head.nodes_begin)
    return error("has a bad header");
  size_t filled = head.nodes_begin;
  for (size_t i = 0; i < page.node_count(); ++i) {
    const std::optional<Record> node = page.node(i);
    const size_t end = node ? node->value_offset() + (is_leaf ? node->inline_bytes() : 0) : 0;
    if (!node || node->offset % 2 != 0 || node->offset < head.nodes_begin || end > page.size_bytes() ||
        (is_leaf && node->head.flags > lmdb::kTableNode))
      return error("has a bad node");
    filled += end + end % 2 - node->offset;
  }
  if (filled != page.size_bytes()) return error("has a record count that does not match its content");
  if (ref.has_order && !AreKeysInOrder(page, is_leaf ? 0 : 1, ref.range))
    return error("has keys out of order");
  return absl::OkStatus();
}

absl::Status TreeCheck::CorruptionError(uint64_t page, std::string_view reason) const {
  return absl::DataLossError(fmt::format("{}: page {} {}", path_, page, reason));
}

absl::StatusOr<TreeCheck::PageRef> TreeCheck::RootOf(const lmdb::Tree& tree) const {
  const bool is_empty = tree.root == lmdb::kNoPage;
  if (is_empty != (tree.depth == 0) || is_empty != (tree.entries == 0) || tree.depth > lmdb::kMaxDepth) {
    return absl::DataLossError(fmt::format("{}: the record of a table is inconsistent", path_));
  }
  return PageRef{.number = tree.root,
                 .levels = tree.depth,
                 .has_order = (tree.flags & lmdb::kIntegerKeys) == 0,
                 .reference = ~tree.root};
}

absl::Status TreeCheck::CheckAll(const lmdb::Tree& tree, Visit visit) {
  KVORUM_ASSIGN_OR_RETURN(const PageRef root, RootOf(tree));
  if (root.levels == 0) return absl::OkStatus();
  uint64_t entries = 0;
  KVORUM_RETURN_IF_ERROR(Walk(root, [&](const Record& record) {
    ++entries;
    return visit(record);
  }));
  if (entries == tree.entries) return absl::OkStatus();
  return CorruptionError(tree.root, fmt::format("leads to {} records, not {}", entries, tree.entries));
}

absl::Status TreeCheck::Walk(const PageRef& ref, Visit visit) {
  std::string buffer;
  KVORUM_ASSIGN_OR_RETURN(const std::string_view bytes, pages_(ref.number, buffer));
  const lmdb::Page page(bytes);
  KVORUM_RETURN_IF_ERROR(CheckPage(page, ref));
  for (size_t i = 0; i < page.node_count(); ++i) {
    KVORUM_RETURN_IF_ERROR(ref.is_leaf() ? visit(*page.node(i)) : Walk(ref.Child(page, i), visit));
  }
  return absl::OkStatus();
}

absl::Status TreeCheck::CheckAround(const lmdb::Tree& tree, std::string_view first, std::string_view last) {
  KVORUM_ASSIGN_OR_RETURN(const PageRef root, RootOf(tree));
  if (root.levels == 0) return absl::OkStatus();
  // A root has no key range that would reveal a wrong page, so check the record count.
  if (root.levels == 1 && checked_.insert(root.reference).second) {
    return CheckAll(tree, [](const Record&) { return absl::OkStatus(); });
  }
  return WalkAround(root, first, last);
}

absl::Status TreeCheck::WalkAround(const PageRef& ref, std::string_view first, std::string_view last) {
  std::string buffer;
  KVORUM_ASSIGN_OR_RETURN(const std::string_view bytes, pages_(ref.number, buffer));
  const lmdb::Page page(bytes);
  if (checked_.insert(ref.reference).second) KVORUM_RETURN_IF_ERROR(CheckPage(page, ref));
  if (ref.is_leaf()) return absl::OkStatus();
  const size_t begin = std::max<size_t>(page.FindChild(first), 1) - 1;
  const size_t end = last.empty() ? page.node_count() : std::min(page.FindChild(last) + 2, page.node_count());
  for (size_t i = begin; i < end; ++i) KVORUM_RETURN_IF_ERROR(WalkAround(ref.Child(page, i), first, last));
  return absl::OkStatus();
}

}  // namespace kvorum::backend
