#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "store/backend/records.h"

namespace kvorum::backend {

// Locates a table's pages in LMDB's memory map, which LMDB's API does not expose. All functions require a
// read transaction.

/// The start of the memory map; null if unknown.
char* MapOf(const Table& table);

/// The leaf where a search for `key` ends, which is not touched. Empty for an empty table. For a corrupt
/// table, the result is empty or some page of the file.
std::string_view LeafFor(const Table& table, std::string_view key);

/// Call before a search. Loads an evicted leaf alone, whereas a page fault would also read a hundred adjacent
/// pages. That costs a system call, so a thread without recent misses checks only a sample of searches.
void AskForLeaf(const Table& table, std::string_view key);

/// As LocateRecord for each key, but the searches advance together, so that their waits for memory overlap.
/// Gives nothing for a missing key, a long key or a malformed page: ask LMDB about those. A record's checksum
/// covers its key, so CheckRecord detects a wrong result. REQUIRES: both spans have the same size
void SearchTogether(const Table& table, std::span<const std::string_view> keys,
                    std::span<std::optional<Located>> records);

}  // namespace kvorum::backend
