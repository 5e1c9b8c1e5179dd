#pragma once

#include <cstddef>

#include "absl/functional/any_invocable.h"
#include "api/v3/core.h"
#include "http/io/loop.h"
#include "member/range_reader.h"

namespace kvorum::api_v3 {

// The records of a range may have to come from the disk, for which an I/O loop must not wait.

/// Whether some are not in memory. Then WhenInMemory is to follow.
bool FindCold(member::RecordPiece* piece);

/// Calls `then` when they are, never at once. Both on `loop`.
void WhenInMemory(Core& core, http::Loop& loop, member::RecordPiece piece,
                  absl::AnyInvocable<void(member::RecordPiece)> then);

/// Both steps, on a thread that may wait. Gives the bytes that came from the disk.
size_t LoadIntoMemory(member::RecordPiece* piece);

}  // namespace kvorum::api_v3
