#pragma once

#include <string_view>

#include "backend/records.h"

namespace kvorum::backend {

// Where the pages of a table lie in LMDB's map of the file, which its interface does not tell. This only
// serves to advise the system: no record is ever read by it. All of it REQUIRES a read transaction.

/// Null where it is not known.
char* MapOf(const Table& table);

/// The page where a search for `key` ends, without touching it. Empty where the table is, or is damaged.
std::string_view LeafFor(const Table& table, std::string_view key);

/// To call before a search. Where the system has dropped the leaf from memory, has it read just that: at a
/// page fault it would read a hundred others around it. This costs a system call, so a thread that misses
/// nothing only takes samples.
void AskForLeaf(const Table& table, std::string_view key);

}  // namespace kvorum::backend
