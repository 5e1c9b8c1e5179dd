#include "backend/tree_check.h"

#include <algorithm>

#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::backend {
namespace {

/// LMDB's cursors go no deeper.
constexpr int kMostLevels = 32;
constexpr int kIndexBits = 16;

}  // namespace

/// One page. Whatever its bytes are, nothing outside of them is read.
class TreeCheck::Page {
 public:
  Page(std::string_view bytes, const Place& place)
      : bytes_(bytes), place_(place), head_(lmdb::Load<lmdb::PageHead>(bytes).value_or(lmdb::PageHead{})) {}

  bool is_leaf() const { return place_.levels == 1; }
  size_t count() const { return (std::max<size_t>(head_.offsets_end, sizeof(head_)) - sizeof(head_)) / 2; }

  Record at(size_t i) const {
    const size_t offset = OffsetOf(i);
    const auto head = lmdb::Load<lmdb::NodeHead>(bytes_, offset).value_or(lmdb::NodeHead{});
    const size_t key_at = offset + sizeof(head);
    return {.head = head,
            .key = Part(key_at, head.key_bytes),
            .value = Part(key_at + head.key_bytes, StoredBytes(head))};
  }

  Place Child(size_t i) const {
    return {.number = at(i).head.child(),
            .levels = place_.levels - 1,
            .has_order = place_.has_order,
            .low = i == 0 ? place_.low : at(i).key,
            .high = i + 1 == count() ? place_.high : at(i + 1).key,
            .reference = place_.number << kIndexBits | i};
  }

  /// The child that `key` belongs to.
  size_t Find(std::string_view key) const {
    size_t low = 0;
    for (size_t high = count(); low + 1 < high;) {
      const size_t middle = (low + high) / 2;
      (at(middle).key <= key ? low : high) = middle;
    }
    return low;
  }

  /// What is wrong with it; empty if nothing is.
  std::string_view Flaw() const {
    if (head_.number != place_.number) return "has the wrong page number";
    if (head_.flags != (is_leaf() ? lmdb::kLeafPage : lmdb::kBranchPage)) return "is of the wrong kind";
    if (count() == 0 || head_.offsets_end % 2 != 0 || head_.offsets_end > head_.nodes_begin)
      return "has a bad header";
    size_t filled = head_.nodes_begin;
    for (size_t i = 0; i < count(); ++i) {
      const size_t offset = OffsetOf(i);
      const lmdb::NodeHead head = at(i).head;
      const size_t size = sizeof(head) + head.key_bytes + StoredBytes(head);
      const bool inside = offset % 2 == 0 && offset >= head_.nodes_begin && offset + size <= bytes_.size();
      if (!inside || (is_leaf() && head.flags > lmdb::kTableNode)) return "has a bad node";
      filled += size + size % 2;
    }
    if (filled != bytes_.size()) return "has a record count that does not match its content";
    return !place_.has_order || IsInOrder() ? "" : "has keys out of order";
  }

 private:
  size_t OffsetOf(size_t i) const { return lmdb::Load<uint16_t>(bytes_, sizeof(head_) + 2 * i).value_or(0); }
  std::string_view Part(size_t from, size_t size) const {
    return bytes_.substr(std::min(from, bytes_.size()), size);
  }
  size_t StoredBytes(const lmdb::NodeHead& head) const {
    if (!is_leaf()) return 0;
    return head.flags == lmdb::kOverflowNode ? sizeof(uint64_t) : head.low;
  }

  bool IsInOrder() const {
    const size_t first = is_leaf() ? 0 : 1;
    std::string_view before = place_.low;
    for (size_t i = first; i < count(); ++i) {
      const std::string_view key = at(i).key;
      if (i == first ? key < before : key <= before) return false;
      before = key;
    }
    return place_.high.empty() || before < place_.high;
  }

  const std::string_view bytes_;
  const Place& place_;
  const lmdb::PageHead head_;
};

absl::Status TreeCheck::Damaged(uint64_t page, std::string_view what) const {
  return absl::DataLossError(fmt::format("{}: page {} {}", path_, page, what));
}

absl::StatusOr<TreeCheck::Place> TreeCheck::RootOf(const lmdb::Tree& tree) const {
  const bool is_empty = tree.root == lmdb::kNoPage;
  if (is_empty != (tree.depth == 0) || is_empty != (tree.entries == 0) || tree.depth > kMostLevels) {
    return absl::DataLossError(fmt::format("{}: the record of a table is inconsistent", path_));
  }
  return Place{.number = tree.root,
               .levels = tree.depth,
               .has_order = (tree.flags & lmdb::kIntegerKeys) == 0,
               .reference = ~tree.root};
}

absl::Status TreeCheck::All(const lmdb::Tree& tree, Visit visit) {
  KVORUM_ASSIGN_OR_RETURN(const Place root, RootOf(tree));
  if (root.levels == 0) return absl::OkStatus();
  uint64_t entries = 0;
  KVORUM_RETURN_IF_ERROR(Walk(root, [&](const Record& record) {
    ++entries;
    return visit(record);
  }));
  if (entries == tree.entries) return absl::OkStatus();
  return Damaged(tree.root, fmt::format("leads to {} records, not {}", entries, tree.entries));
}

absl::Status TreeCheck::Walk(const Place& place, Visit visit) {
  std::string buffer;
  KVORUM_ASSIGN_OR_RETURN(const std::string_view bytes, pages_(place.number, buffer));
  const Page page(bytes, place);
  if (const std::string_view flaw = page.Flaw(); !flaw.empty()) return Damaged(place.number, flaw);
  for (size_t i = 0; i < page.count(); ++i) {
    KVORUM_RETURN_IF_ERROR(page.is_leaf() ? visit(page.at(i)) : Walk(page.Child(i), visit));
  }
  return absl::OkStatus();
}

absl::Status TreeCheck::Around(const lmdb::Tree& tree, std::string_view first, std::string_view last) {
  KVORUM_ASSIGN_OR_RETURN(const Place root, RootOf(tree));
  if (root.levels == 0) return absl::OkStatus();
  // A root has no bounds to show that it is the wrong page.
  if (root.levels == 1 && checked_.insert(root.reference).second) {
    return All(tree, [](const Record&) { return absl::OkStatus(); });
  }
  return WalkAround(root, first, last);
}

absl::Status TreeCheck::WalkAround(const Place& place, std::string_view first, std::string_view last) {
  std::string buffer;
  KVORUM_ASSIGN_OR_RETURN(const std::string_view bytes, pages_(place.number, buffer));
  const Page page(bytes, place);
  if (checked_.insert(place.reference).second) {
    if (const std::string_view flaw = page.Flaw(); !flaw.empty()) return Damaged(place.number, flaw);
  }
  if (page.is_leaf()) return absl::OkStatus();
  const size_t begin = std::max<size_t>(page.Find(first), 1) - 1;
  const size_t end = last.empty() ? page.count() : std::min(page.Find(last) + 2, page.count());
  for (size_t i = begin; i < end; ++i) KVORUM_RETURN_IF_ERROR(WalkAround(page.Child(i), first, last));
  return absl::OkStatus();
}

}  // namespace kvorum::backend
