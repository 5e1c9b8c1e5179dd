#include "store/backend/tree_pages.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstring>
#include <utility>

#include "base/prefetch.h"
#include "base/resident.h"
#include "store/backend/backend_format.h"
#include "store/backend/lmdb_page.h"

namespace kvorum::backend {
namespace {

/// A table's tree in the memory map. The tree has no levels if the table is empty or cannot be found.
class MappedTree {
 public:
  explicit MappedTree(const Table& table) : map_(MapOf(table)), page_bytes_(table.page_bytes) {
    const auto tree = lmdb::Load<lmdb::Tree>(MainRecord(table.txn, BucketName(table.bucket)), 0);
    MDB_envinfo info{};
    if (map_ == nullptr || !tree || mdb_env_info(mdb_txn_env(table.txn), &info) != 0) return;
    page_count_ = info.me_last_pgno + 1;
    root_ = tree->root;
    depth_ = std::min<int>(tree->depth, lmdb::kMaxDepth);
  }

  int depth() const { return depth_; }
  std::string_view root() const { return Pages(root_); }
  /// Empty if the pages are not all in the file.
  std::string_view Pages(uint64_t first, uint64_t count = 1) const {
    if (first >= page_count_ || count > page_count_ - first) return {};
    return {map_ + first * page_bytes_, count * page_bytes_};
  }

  /// The value with its checksum; empty if the node is malformed. Does not touch overflow pages.
  std::string_view ValueOf(const lmdb::Page::Node& node) const {
    if (node.head.flags == 0) return node.value.size() == node.head.low ? node.value : "";
    const std::string_view pages = Pages(lmdb::Load<uint64_t>(node.value).value_or(lmdb::kNoPage),
                                         lmdb::OverflowPages(node.head.low, page_bytes_));
    if (node.head.flags != lmdb::kOverflowNode || pages.empty()) return {};
    return pages.substr(sizeof(lmdb::PageHead), node.head.low);
  }

 private:
  const char* const map_;
  const size_t page_bytes_;
  uint64_t page_count_ = 0;
  uint64_t root_ = lmdb::kNoPage;
  int depth_ = 0;
};

/// After a miss, this thread checks the leaves of so many searches.
thread_local unsigned leaf_checks_left = 0;

bool IsLeafSampled() {
  constexpr unsigned kSearchesPerSample = 256;
  thread_local unsigned searches = 0;
  if (leaf_checks_left == 0) return searches++ % kSearchesPerSample == 0;
  --leaf_checks_left;
  return true;
}

void LoadLeaf(std::string_view leaf) {
  constexpr unsigned kSearchesAfterMiss = 8192;
  if (!BringIntoMemory(leaf)) leaf_checks_left = kSearchesAfterMiss;
}

/// One key's way down the tree. Each step prefetches what the next step reads.
struct TreeSearch {
  std::string_view key;
  std::string_view page;  ///< empty: the search has failed
  /// The last node whose key is not above `key` is in [low, low + count).
  size_t low = 0;
  size_t count = 0;

  [[gnu::always_inline]] void Enter(uint16_t kind) {
    const lmdb::Page nodes(page);
    low = 0;
    count = nodes.head().flags == kind ? nodes.node_count() : 0;
    count == 0 ? void(page = {}) : nodes.PrefetchNode(count / 2);
  }
  /// REQUIRES: count > 1
  [[gnu::always_inline]] void Halve() {
    const lmdb::Page nodes(page);
    const size_t half = count / 2;
    low += static_cast<size_t>(nodes.key(low + half) <= key) * half;
    count -= half;
    nodes.PrefetchNode(low + count / 2);
  }
};

/// Moves each search from its page to a node of that page.
void SearchPages(std::span<TreeSearch> searches, uint16_t kind) {
  for (TreeSearch& search : searches) search.Enter(kind);
  for (bool has_more = true; std::exchange(has_more, false);) {
    for (TreeSearch& search : searches) {
      if (search.count > 1) search.Halve();
      has_more = has_more || search.count > 1;
    }
  }
}

void SearchGroup(const MappedTree& tree, std::span<TreeSearch> searches,
                 std::span<std::optional<Located>> records) {
  constexpr size_t kHeadAndOffsetsBytes = 256;
  for (int level = 1; level < tree.depth(); ++level) {
    SearchPages(searches, lmdb::kBranchPage);
    const bool reaches_leaves = level + 1 == tree.depth();
    for (TreeSearch& search : searches) {
      if (search.page.empty()) continue;
      search.page = tree.Pages(lmdb::Page(search.page).child(search.low));
      if (reaches_leaves && IsLeafSampled()) LoadLeaf(search.page);
      Prefetch(search.page.data(), std::min(search.page.size(), reaches_leaves ? 1 : kHeadAndOffsetsBytes));
    }
  }
  SearchPages(searches, lmdb::kLeafPage);
  for (size_t i = 0; i < searches.size(); ++i) {
    const TreeSearch& search = searches[i];
    const std::optional<lmdb::Page::Node> node = lmdb::Page(search.page).node(search.low);
    const bool is_found = node && node->key == search.key && search.key.size() <= kMaxPlainKeyBytes;
    const std::string_view stored = is_found ? tree.ValueOf(*node) : "";
    records[i] = std::nullopt;
    if (stored.size() >= kChecksumBytes)
      records[i] = Located{.value = stored.substr(0, stored.size() - kChecksumBytes), .checked = false};
  }
}

}  // namespace

char* MapOf(const Table& table) {
  char* const value = const_cast<char*>(MainRecord(table.txn, kFormatKey).data());
  if (value == nullptr) return nullptr;
  char* const page = value - reinterpret_cast<uintptr_t>(value) % table.page_bytes;
  lmdb::PageHead head{};
  std::memcpy(&head, page, sizeof(head));
  return page - head.number * table.page_bytes;
}

std::string_view LeafFor(const Table& table, std::string_view key) {
  const MappedTree tree(table);
  std::string_view bytes = tree.root();
  for (int level = 1; level < tree.depth(); ++level) {
    const lmdb::Page page(bytes);
    if (page.head().flags != lmdb::kBranchPage || page.node_count() == 0) return {};
    bytes = tree.Pages(page.child(page.FindChild(key)));
  }
  return bytes;
}

void AskForLeaf(const Table& table, std::string_view key) {
  if (IsLeafSampled()) LoadLeaf(LeafFor(table, key));
}

void SearchTogether(const Table& table, std::span<const std::string_view> keys,
                    std::span<std::optional<Located>> records) {
  constexpr size_t kSearchesAtOnce = 32;
  const MappedTree tree(table);
  std::array<TreeSearch, kSearchesAtOnce> searches;
  is_inside_lmdb = true;
  for (size_t at = 0; at < keys.size(); at += kSearchesAtOnce) {
    const size_t count = std::min(kSearchesAtOnce, keys.size() - at);
    for (size_t i = 0; i < count; ++i) searches[i] = {.key = keys[at + i], .page = tree.root()};
    SearchGroup(tree, std::span(searches).first(count), records.subspan(at, count));
  }
  is_inside_lmdb = false;
}

}  // namespace kvorum::backend
