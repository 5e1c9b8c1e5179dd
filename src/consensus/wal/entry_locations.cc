#include "consensus/wal/entry_locations.h"

#include <optional>
#include <utility>

#include "base/check.h"
#include "base/compression/entry_codec.h"
#include "base/status.h"
#include "consensus/raft/codec.h"
#include "consensus/wal/segment_window.h"
#include "fmt/format.h"

namespace kvorum::wal {

absl::StatusOr<std::vector<raft::Entry>> EntryLocations::Read(Env& env, raft::Index low, raft::Index high,
                                                              uint64_t max_bytes) const {
  KVORUM_CHECK(Has(low) && high <= end(), "entries [{}, {}) of [{}, {})", low, high, first, end());
  std::vector<raft::Entry> entries;
  std::optional<SegmentWindow> window;
  const Frame* previous = nullptr;
  uint64_t bytes = 0;
  for (raft::Index index = low; index < high; ++index) {
    const Frame& frame = frames[index - first];
    bytes += frame.bytes;
    if (bytes > max_bytes && !entries.empty()) break;
    const std::string& path = paths[frame.segment];
    if (previous == nullptr || previous->segment != frame.segment || previous->offset > frame.offset) {
      KVORUM_ASSIGN_OR_RETURN(const uint64_t file_bytes, env.FileSize(path));
      window.emplace(&env, path, file_bytes);
    }
    previous = &frame;
    KVORUM_RETURN_IF_ERROR(window->MoveTo(frame.offset));
    Record record;
    KVORUM_ASSIGN_OR_RETURN(
        const RecordReader::Outcome outcome,
        window->ReaderAt(frame.offset, RecordReader::Place::kEarlier, frame.crc).Next(&record));
    absl::StatusOr<raft::Entry> entry = raft::DecodeEntry(record.data);
    if (outcome != RecordReader::Outcome::kRecord || !entry.ok() || entry->index != index) {
      return absl::DataLossError(
          fmt::format("wal: entry {} is missing: in file '{}' at position: {}", index, path, frame.offset));
    }
    if (compression::IsCompressedEntry(entry->data.view())) {
      KVORUM_ASSIGN_OR_RETURN(const auto encoded, compression::EncodedEntry::Reopen(
                                                      entry->data.view(), dictionaries[frame.dictionary]));
      if (const absl::Status read = encoded.Decompress(&entry->data, &entry->attachment); !read.ok()) {
        return absl::DataLossError(
            fmt::format("wal: {}: in file '{}' at position: {}", read, path, frame.offset));
      }
    }
    entries.push_back(*std::move(entry));
  }
  return entries;
}

}  // namespace kvorum::wal
