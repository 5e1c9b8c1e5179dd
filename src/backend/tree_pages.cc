#include "backend/tree_pages.h"

#include <cstdint>
#include <cstring>
#include <optional>

#include "backend/backend_format.h"
#include "base/resident.h"

namespace kvorum::backend {
namespace {

// Version 1 of LMDB's file, in the machine's byte order.

/// The value of a table's name in the main table.
struct TableRecord {
  uint32_t unused;
  uint16_t flags;
  uint16_t depth;
  size_t branch_pages;
  size_t leaf_pages;
  size_t overflow_pages;
  size_t entries;
  size_t root;
};

/// Followed by the offsets of the page's nodes in key order, two bytes each.
struct PageHead {
  size_t number;
  uint16_t unused;
  uint16_t flags;
  uint16_t offsets_end;
  uint16_t nodes_begin;
};
constexpr uint16_t kBranchPage = 1;

/// Followed by the lowest key below the child. That of a page's first node does not count.
struct BranchNode {
  uint32_t child_low;
  uint16_t child_high;
  uint16_t key_bytes;
};

template <typename T>
std::optional<T> Load(std::string_view bytes, size_t at) {
  if (at + sizeof(T) > bytes.size()) return std::nullopt;
  T value{};
  std::memcpy(&value, bytes.data() + at, sizeof(T));
  return value;
}

std::string_view MainRecord(const Table& table, std::string_view name) {
  MDB_val key = ValueOf(name);
  MDB_val value;
  if (mdb_get(table.txn, kMainTable, &key, &value) != 0) return {};
  return {static_cast<const char*>(value.mv_data), value.mv_size};
}

/// The number of the page below `page` that `key` belongs to.
std::optional<uint64_t> ChildFor(std::string_view page, std::string_view key) {
  const std::optional<PageHead> head = Load<PageHead>(page, 0);
  if (!head || head->flags != kBranchPage || head->offsets_end < sizeof(PageHead)) return std::nullopt;
  std::optional<uint64_t> child;
  for (size_t low = 0, high = (head->offsets_end - sizeof(PageHead)) / sizeof(uint16_t); low < high;) {
    const size_t middle = (low + high) / 2;
    const std::optional<uint16_t> at = Load<uint16_t>(page, sizeof(PageHead) + middle * sizeof(uint16_t));
    const std::optional<BranchNode> node = at ? Load<BranchNode>(page, *at) : std::nullopt;
    if (!at || !node) return std::nullopt;
    if (middle == 0 || page.substr(*at + sizeof(BranchNode), node->key_bytes) <= key) {
      child = uint64_t{node->child_high} << 32 | node->child_low;
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return child;
}

}  // namespace

char* MapOf(const Table& table) {
  char* const value = const_cast<char*>(MainRecord(table, kFormatKey).data());
  if (value == nullptr) return nullptr;
  char* const page = value - reinterpret_cast<uintptr_t>(value) % table.page_bytes;
  PageHead head{};
  std::memcpy(&head, page, sizeof(head));
  return page - head.number * table.page_bytes;
}

std::string_view LeafFor(const Table& table, std::string_view key) {
  const char* const map = MapOf(table);
  const std::optional<TableRecord> tree = Load<TableRecord>(MainRecord(table, BucketName(table.bucket)), 0);
  MDB_envinfo info{};
  if (map == nullptr || !tree || mdb_env_info(mdb_txn_env(table.txn), &info) != 0) return {};
  std::optional<uint64_t> number = tree->root;
  for (int level = 1; number && *number <= info.me_last_pgno; ++level) {
    const std::string_view page(map + *number * table.page_bytes, table.page_bytes);
    if (level >= tree->depth) return page;
    number = ChildFor(page, key);
  }
  return {};
}

void AskForLeaf(const Table& table, std::string_view key) {
  constexpr unsigned kSearchesPerSample = 256;
  constexpr unsigned kSearchesAfterMiss = 8192;
  thread_local unsigned searches = 0;
  thread_local unsigned wary_for = 0;
  if (wary_for > 0) {
    --wary_for;
  } else if (searches++ % kSearchesPerSample != 0) {
    return;
  }
  if (!BringIntoMemory(LeafFor(table, key))) wary_for = kSearchesAfterMiss;
}

}  // namespace kvorum::backend
