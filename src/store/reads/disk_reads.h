#pragma once

#include <cstddef>

#include "absl/functional/any_invocable.h"
#include "store/reads/record_piece.h"
#include "store/reads/threads.h"

namespace kvorum::reads {

// Loads the records of a range from disk without blocking the caller's thread.

/// Whether some records are not in memory. If so, the caller must call WhenInMemory.
bool FindCold(RecordPiece* piece);

/// Calls `then` on `threads.home` after loading the records, never inside the call. Call on `threads.home`.
void WhenInMemory(const Threads& threads, RecordPiece piece, absl::AnyInvocable<void(RecordPiece)> then);

/// Finds and loads cold records, blocking the calling thread. Returns the bytes read from disk.
size_t LoadIntoMemory(RecordPiece* piece);

}  // namespace kvorum::reads
