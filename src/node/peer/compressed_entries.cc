#include "node/peer/compressed_entries.h"

#include "base/status.h"
#include "node/peer/stream_codec.h"

namespace kvorum::peer {

void CompressEntries(raft::Message& message, compression::EntryEncoder& encoder) {
  for (raft::Entry& entry : message.entries) {
    if (entry.attachment != nullptr) entry.data = encoder.Encode(entry.data.view(), *entry.attachment);
  }
}

absl::Status DecompressEntries(raft::Message& message, compression::EntryDecoder& decoder) {
  // The entries of other messages hold arbitrary bytes, such as the ID of a read.
  if (message.type != raft::MessageType::kApp && message.type != raft::MessageType::kProp)
    return absl::OkStatus();
  uint64_t plain_bytes = 0;
  for (raft::Entry& entry : message.entries) {
    if (!compression::IsCompressedEntry(entry.data.view())) continue;
    KVORUM_ASSIGN_OR_RETURN(const compression::EncodedEntry encoded, decoder.Open(entry.data.view()));
    plain_bytes += encoded.plain_bytes;
    if (plain_bytes > kMaxStreamMessageBytes)
      return absl::InvalidArgumentError("rafthttp: error limit exceeded");
    KVORUM_RETURN_IF_ERROR(encoded.Decompress(&entry.data, &entry.attachment));
  }
  return absl::OkStatus();
}

}  // namespace kvorum::peer
