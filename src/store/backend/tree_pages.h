#pragma once

#include <string_view>

#include "store/backend/records.h"

namespace kvorum::backend {

// Locates a table's pages in LMDB's memory map, which LMDB's API does not expose. Used only for advice to the
// kernel, never to read records. All functions require a read transaction.

/// The start of the memory map; null if unknown.
char* MapOf(const Table& table);

/// The leaf where a search for `key` ends, which is not touched. Empty for an empty table. For a corrupt
/// table, the result is empty or some page of the file.
std::string_view LeafFor(const Table& table, std::string_view key);

/// Call before a search. Loads an evicted leaf alone, whereas a page fault would also read a hundred adjacent
/// pages. That costs a system call, so a thread without recent misses checks only a sample of searches.
void AskForLeaf(const Table& table, std::string_view key);

}  // namespace kvorum::backend
