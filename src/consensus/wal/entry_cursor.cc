#include "consensus/wal/entry_cursor.h"

#include <algorithm>

#include "base/status.h"
#include "consensus/raft/codec.h"
#include "consensus/wal/segment_window.h"
#include "fmt/format.h"

namespace kvorum::wal {

absl::Status EntryCursor::NextSegment() {
  KVORUM_ASSIGN_OR_RETURN(std::vector<Segment> segments, ListSegments(env_, directory_, NullLogger()));
  if (segment_.name.empty()) {
    KVORUM_ASSIGN_OR_RETURN(segments, SelectSegments(std::move(segments), next_));
  } else {
    std::erase_if(segments, [this](const Segment& other) { return other.sequence != segment_.sequence + 1; });
  }
  if (segments.empty()) return absl::NotFoundError(fmt::format("wal: entry {} is missing", next_));
  segment_ = segments.front();
  offset_ = 0;
  return absl::OkStatus();
}

absl::StatusOr<std::optional<raft::Entry>> EntryCursor::Take(std::string_view record, TermOf term_of) {
  KVORUM_ASSIGN_OR_RETURN(raft::Entry entry, raft::DecodeEntry(record));
  const bool is_next = entry.index == next_ && entry.term == term_of(next_);
  if (compression::IsCompressedEntry(entry.data.view())) {
    // Even an entry that is not needed may bring a dictionary.
    KVORUM_ASSIGN_OR_RETURN(const compression::EncodedEntry encoded, decoder_.Open(entry.data.view()));
    if (is_next) KVORUM_RETURN_IF_ERROR(encoded.Decompress(&entry.data, &entry.attachment));
  }
  if (!is_next) return std::nullopt;
  ++next_;
  return entry;
}

absl::StatusOr<std::vector<raft::Entry>> EntryCursor::Read(raft::Index last, uint64_t max_bytes,
                                                           TermOf term_of) {
  std::vector<raft::Entry> entries;
  std::optional<SegmentWindow> window;  // a window from an earlier call would lack the newest records
  if (segment_.name.empty()) KVORUM_RETURN_IF_ERROR(NextSegment());
  for (uint64_t bytes = 0; next_ <= last && bytes < max_bytes;) {
    if (!window) {
      const std::string path = PathOf(directory_, segment_.name);
      KVORUM_ASSIGN_OR_RETURN(const uint64_t file_bytes, env_.FileSize(path));
      window.emplace(&env_, path, file_bytes);
    }
    KVORUM_RETURN_IF_ERROR(window->MoveTo(offset_));
    RecordReader reader = window->ReaderAt(offset_, RecordReader::Place::kEarlier, crc_);
    Record record;
    KVORUM_ASSIGN_OR_RETURN(const RecordReader::Outcome outcome, reader.Next(&record));
    if (outcome != RecordReader::Outcome::kRecord) {
      KVORUM_RETURN_IF_ERROR(NextSegment());
      window.reset();
      continue;
    }
    offset_ = reader.offset();
    crc_ = reader.crc();
    if (record.type != static_cast<int64_t>(RecordType::kEntry)) continue;
    KVORUM_ASSIGN_OR_RETURN(std::optional<raft::Entry> entry, Take(record.data, term_of));
    if (!entry) continue;
    bytes += raft::EncodedSize(*entry);
    entries.push_back(*std::move(entry));
  }
  return entries;
}

}  // namespace kvorum::wal
