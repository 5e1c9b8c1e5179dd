#pragma once

#include <cstddef>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "backend/records.h"

namespace kvorum::backend {

// Where the pages of a table lie in LMDB's map of the file, which its interface does not tell. This only
// serves to advise the system: no record is ever read by it. All of it REQUIRES a read transaction.

/// Null where it is not known.
char* MapOf(const Table& table);

/// Visits the pages that a search for `key` passes, from the root to the leaf, each before it is read. Ends
/// early at a page that is not as expected.
void VisitPagesTo(const Table& table, std::string_view key, absl::FunctionRef<void(std::string_view)> visit);

/// To call before a search. Has the system read just those pages on the way to `key` that it has dropped
/// from memory: at a page fault it would read a hundred others around each. This costs system calls, so a
/// thread that misses nothing only takes samples.
void AskForPagesTo(const Table& table, std::string_view key);

}  // namespace kvorum::backend
