#include "backend/tree_pages.h"

#include <cstdint>
#include <cstring>
#include <optional>

#include "backend/backend_format.h"
#include "backend/lmdb_format.h"
#include "base/resident.h"

namespace kvorum::backend {
namespace {

using lmdb::kBranchPage;
using lmdb::Load;
using lmdb::NodeHead;
using lmdb::PageHead;

/// The number of the page below `page` that `key` belongs to.
std::optional<uint64_t> ChildFor(std::string_view page, std::string_view key) {
  const std::optional<PageHead> head = Load<PageHead>(page, 0);
  if (!head || head->flags != kBranchPage || head->offsets_end < sizeof(PageHead)) return std::nullopt;
  std::optional<uint64_t> child;
  for (size_t low = 0, high = (head->offsets_end - sizeof(PageHead)) / sizeof(uint16_t); low < high;) {
    const size_t middle = (low + high) / 2;
    const std::optional<uint16_t> at = Load<uint16_t>(page, sizeof(PageHead) + middle * sizeof(uint16_t));
    const std::optional<NodeHead> node = at ? Load<NodeHead>(page, *at) : std::nullopt;
    if (!at || !node) return std::nullopt;
    if (middle == 0 || page.substr(*at + sizeof(NodeHead), node->key_bytes) <= key) {
      child = node->child();
      low = middle + 1;
    } else {
      high = middle;
    }
  }
  return child;
}

}  // namespace

char* MapOf(const Table& table) {
  char* const value = const_cast<char*>(MainRecord(table.txn, kFormatKey).data());
  if (value == nullptr) return nullptr;
  char* const page = value - reinterpret_cast<uintptr_t>(value) % table.page_bytes;
  PageHead head{};
  std::memcpy(&head, page, sizeof(head));
  return page - head.number * table.page_bytes;
}

std::string_view LeafFor(const Table& table, std::string_view key) {
  const char* const map = MapOf(table);
  const std::optional<lmdb::Tree> tree = Load<lmdb::Tree>(MainRecord(table.txn, BucketName(table.bucket)), 0);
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
