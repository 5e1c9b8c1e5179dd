#pragma once

#include "absl/status/status.h"
#include "base/compression/entry_codec.h"
#include "consensus/raft/types.h"

namespace kvorum::peer {

// On a stream between two members that take compressed entries, an entry with compressed values travels in
// that form. Each direction of each connection has its own encoder and decoder.

/// Replaces the data of such entries by their compressed form.
void CompressEntries(raft::Message& message, compression::EntryEncoder& encoder);
/// The reverse. Errors: DataLoss; InvalidArgument if the plain message is too large.
absl::Status DecompressEntries(raft::Message& message, compression::EntryDecoder& decoder);

}  // namespace kvorum::peer
