#pragma once

#include <cstddef>

#include "absl/functional/any_invocable.h"
#include "reads/record_piece.h"
#include "reads/threads.h"

namespace kvorum::reads {

// The records of a range may have to come from the disk, for which the caller's thread must not wait.

/// Whether some are not in memory. Then WhenInMemory is to follow.
bool FindCold(RecordPiece* piece);

/// Calls `then` when they are, never at once. Both on `threads.home`.
void WhenInMemory(const Threads& threads, RecordPiece piece, absl::AnyInvocable<void(RecordPiece)> then);

/// Both steps, on a thread that may wait. Gives the bytes that came from the disk.
size_t LoadIntoMemory(RecordPiece* piece);

}  // namespace kvorum::reads
