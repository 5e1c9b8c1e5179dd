#include "store/backend/tree_pages.h"

#include <cstdint>
#include <cstring>

#include "base/resident.h"
#include "store/backend/backend_format.h"
#include "store/backend/lmdb_page.h"

namespace kvorum::backend {

char* MapOf(const Table& table) {
  char* const value = const_cast<char*>(MainRecord(table.txn, kFormatKey).data());
  if (value == nullptr) return nullptr;
  char* const page = value - reinterpret_cast<uintptr_t>(value) % table.page_bytes;
  lmdb::PageHead head{};
  std::memcpy(&head, page, sizeof(head));
  return page - head.number * table.page_bytes;
}

std::string_view LeafFor(const Table& table, std::string_view key) {
  const char* const map = MapOf(table);
  const auto tree = lmdb::Load<lmdb::Tree>(MainRecord(table.txn, BucketName(table.bucket)), 0);
  MDB_envinfo info{};
  if (map == nullptr || !tree || mdb_env_info(mdb_txn_env(table.txn), &info) != 0) return {};
  for (uint64_t number = tree->root, level = 1; number <= info.me_last_pgno; ++level) {
    const std::string_view bytes(map + number * table.page_bytes, table.page_bytes);
    if (level >= tree->depth) return bytes;
    const lmdb::Page page(bytes);
    if (page.head().flags != lmdb::kBranchPage || page.node_count() == 0) break;
    number = page.child(page.FindChild(key));
  }
  return {};
}

void AskForLeaf(const Table& table, std::string_view key) {
  constexpr unsigned kSearchesPerSample = 256;
  constexpr unsigned kSearchesAfterMiss = 8192;
  thread_local unsigned searches = 0;
  thread_local unsigned checks_left = 0;
  if (checks_left > 0) {
    --checks_left;
  } else if (searches++ % kSearchesPerSample != 0) {
    return;
  }
  if (!BringIntoMemory(LeafFor(table, key))) checks_left = kSearchesAfterMiss;
}

}  // namespace kvorum::backend
