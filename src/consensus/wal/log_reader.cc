#include "consensus/wal/log_reader.h"

#include <algorithm>

#include "base/compression/entry_codec.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "base/wire.h"
#include "consensus/raft/codec.h"
#include "consensus/wal/segment_window.h"
#include "fmt/format.h"

namespace kvorum::wal {
namespace {

absl::StatusOr<SnapshotRecord> DecodeSnapshotRecord(std::string_view data) {
  SnapshotRecord record;
  wire::Reader reader(data);
  for (wire::Field field; reader.Next(&field);) {
    const wire::Type expected = field.number == 3 ? wire::Type::kLength : wire::Type::kVarint;
    if (field.number <= 3 && field.type != expected) return absl::DataLossError("malformed walpb.Snapshot");
    if (field.number == 3) {
      KVORUM_ASSIGN_OR_RETURN(record.conf_state, raft::DecodeConfState(field.bytes));
    } else if (field.number == 1) {
      record.index = raft::Index(field.varint);
    } else if (field.number == 2) {
      record.term = raft::Term(field.varint);
    }
  }
  if (!reader.ok()) return absl::DataLossError("malformed walpb.Snapshot");
  return record;
}

/// True where the message has a field that raftpb.HardState has not.
bool HasMoreThanAState(std::string_view data) {
  wire::Reader reader(data);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number > 3) return true;
  }
  return false;
}

/// Takes the records in order. The checksum covers what a record holds but not its type, so what cannot be
/// of the type that it claims is damage.
class Collector {
 public:
  Collector(const SnapshotRecord& start, Collect collect, EntryData data, LogContents* contents)
      : start_(start), collect_(collect), data_(data), contents_(contents) {}

  /// The error says what is wrong, not where.
  absl::Status Take(const Record& record, const EntryLocations::Frame& frame) {
    if (replaced_) return absl::OkStatus();
    switch (static_cast<RecordType>(record.type)) {
      case RecordType::kMetadata:
        return TakeMetadata(record.data);
      case RecordType::kEntry:
        return TakeEntry(record.data, frame);
      case RecordType::kState:
        return TakeState(record.data);
      case RecordType::kCrc:
        return absl::OkStatus();
      case RecordType::kSnapshot:
        return TakeSnapshot(record.data);
    }
    return absl::DataLossError(fmt::format("unexpected block type {}", record.type));
  }

 private:
  absl::Status TakeMetadata(std::string_view data) {
    if (contents_->metadata && *contents_->metadata != data) {
      return absl::DataLossError("wal: conflicting metadata found");
    }
    contents_->metadata = std::string(data);
    return absl::OkStatus();
  }

  absl::Status TakeEntry(std::string_view data, EntryLocations::Frame frame) {
    if (collect_ == Collect::kNoEntries) return absl::OkStatus();
    KVORUM_ASSIGN_OR_RETURN(raft::Entry entry, raft::DecodeEntry(data));
    if (entry.term == raft::Term(0) || (entry.type == raft::EntryType::kConfChange && entry.data.is_null())) {
      return absl::DataLossError("wal: no entry in an entry record");
    }
    if (compression::IsCompressedEntry(entry.data.view()))
      KVORUM_RETURN_IF_ERROR(TakeCompressed(entry, frame));
    contents_->last_index = entry.index;
    highest_entry_term_ = std::max(highest_entry_term_, entry.term);
    // An entry replaces what was written at its index before and everything after it.
    if (entry.index <= start_.index) {
      KeepEntries(0);
      term_at_start_ = entry.index == start_.index ? entry.term : raft::Term(0);
      return absl::OkStatus();
    }
    const uint64_t slot = entry.index - start_.index - 1;
    if (slot > contents_->entries.size()) {
      return absl::DataLossError(fmt::format(
          "wal: slice bounds out of range, snapshot[Index: {}, Term: {}], current entry[Index: {}, "
          "Term: {}], len(ents): {}",
          start_.index, start_.term, entry.index, entry.term, contents_->entries.size()));
    }
    if (data_ == EntryData::kLeaveOnDisk && entry.type == raft::EntryType::kNormal) entry.data = Bytes();
    if (IsPlanted(PlantedBug::kConflictKept) && slot < contents_->entries.size()) {
      contents_->entries[slot] = std::move(entry);
      contents_->locations.frames[slot] = frame;
      return absl::OkStatus();
    }
    KeepEntries(slot);
    contents_->entries.push_back(std::move(entry));
    contents_->locations.frames.push_back(frame);
    return absl::OkStatus();
  }

  /// Even an entry that is not needed may bring a dictionary.
  absl::Status TakeCompressed(raft::Entry& entry, EntryLocations::Frame& frame) {
    KVORUM_ASSIGN_OR_RETURN(const compression::EncodedEntry encoded, compressed_.Open(entry.data.view()));
    contents_->locations.has_compressed = true;
    if (entry.index <= start_.index) return absl::OkStatus();
    std::vector<compression::SharedDictionary>& known = contents_->locations.dictionaries;
    frame.dictionary = static_cast<uint32_t>(std::ranges::find(known, encoded.dictionary) - known.begin());
    if (frame.dictionary == known.size()) known.push_back(encoded.dictionary);
    frame.bytes = encoded.plain_bytes;
    return data_ == EntryData::kLoad ? encoded.Decompress(&entry.data, &entry.attachment) : absl::OkStatus();
  }

  void KeepEntries(size_t count) {
    contents_->entries.resize(count);
    contents_->locations.frames.resize(count);
  }

  absl::Status TakeState(std::string_view data) {
    KVORUM_ASSIGN_OR_RETURN(const raft::HardState state, raft::DecodeHardState(data));
    if (state.term == raft::Term(0) || state.term < highest_entry_term_ || HasMoreThanAState(data)) {
      return absl::DataLossError("wal: no hard state in a state record");
    }
    contents_->hard_state = state;
    return absl::OkStatus();
  }

  absl::Status TakeSnapshot(std::string_view data) {
    KVORUM_ASSIGN_OR_RETURN(SnapshotRecord record, DecodeSnapshotRecord(data));
    if (collect_ == Collect::kEverything && record.index == start_.index && record.term != start_.term) {
      return absl::DataLossError(fmt::format("wal: snapshot mismatch: term {} at index {}, expected {}",
                                             record.term, record.index, start_.term));
    }
    if (collect_ == Collect::kUntilReplaced && record.index > start_.index) {
      const uint64_t slot = record.index - start_.index - 1;
      replaced_ = slot >= contents_->entries.size() || contents_->entries[slot].term != record.term;
      if (replaced_) return absl::OkStatus();
    }
    // A snapshot that came from a leader replaces a log that differs at its index, with all that follows.
    const bool differs = term_at_start_ != raft::Term(0) && term_at_start_ != record.term;
    if (record.index == start_.index && differs) KeepEntries(0);
    contents_->last_index = std::max(contents_->last_index, record.index);
    contents_->snapshots.push_back(std::move(record));
    return absl::OkStatus();
  }

  const SnapshotRecord& start_;
  const Collect collect_;
  const EntryData data_;
  LogContents* const contents_;
  compression::EntryDecoder compressed_;
  raft::Term highest_entry_term_;
  raft::Term term_at_start_;  // of the entry at the start's index; 0: none was seen
  bool replaced_ = false;
};

/// Gives the collector the records of the newest segment in `contents`, from `contents->end` on.
absl::StatusOr<RecordReader::Outcome> CollectRecords(SegmentWindow& window, RecordReader::Place place,
                                                     Collector* collector, LogContents* contents) {
  const std::vector<std::string>& paths = contents->locations.paths;
  uint64_t& offset = contents->end;
  for (;;) {
    KVORUM_RETURN_IF_ERROR(window.MoveTo(offset));
    RecordReader reader = window.ReaderAt(offset, place, contents->crc);
    do {
      Record record;
      const auto outcome = reader.Next(&record);
      if (!outcome.ok() || *outcome != RecordReader::Outcome::kRecord) return outcome;
      const EntryLocations::Frame frame{.segment = static_cast<uint32_t>(paths.size() - 1),
                                        .crc = contents->crc,
                                        .offset = offset,
                                        .bytes = reader.offset() - offset};
      if (const absl::Status status = collector->Take(record, frame); !status.ok()) {
        return absl::DataLossError(
            fmt::format("{}: in file '{}' at position: {}", status, paths.back(), offset));
      }
      if (record.type == static_cast<int64_t>(RecordType::kCrc)) contents->last_mark = offset;
      contents->crc = reader.crc();
      offset = reader.offset();
    } while (window.Covers(offset));
  }
}

}  // namespace

absl::StatusOr<LogContents> ReadSegments(Env& env, const std::string& directory,
                                         std::span<const Segment> segments, const SnapshotRecord& start,
                                         Collect collect, EntryData data) {
  using Outcome = RecordReader::Outcome;
  LogContents contents;
  contents.locations.first = start.index + 1;
  Collector collector(start, collect, data, &contents);
  for (size_t i = 0; i < segments.size(); ++i) {
    const bool is_last = i + 1 == segments.size();
    const auto place = is_last ? RecordReader::Place::kLast : RecordReader::Place::kEarlier;
    const std::string path = PathOf(directory, segments[i].name);
    contents.locations.paths.push_back(path);
    KVORUM_ASSIGN_OR_RETURN(contents.size, env.FileSize(path));
    SegmentWindow window(&env, path, contents.size);
    contents.end = contents.last_mark = 0;
    auto outcome = CollectRecords(window, place, &collector, &contents);
    if (!outcome.ok() && !absl::IsDataLoss(outcome.status())) return outcome.status();
    bool ends_well = outcome.ok() && *outcome == Outcome::kEnd;
    // The other kinds may meet a writer, whose new records would look as if they lay behind a hole.
    const bool seeks_holes = is_last && collect == Collect::kEverything;
    if (ends_well && (seeks_holes || !is_last)) {
      KVORUM_ASSIGN_OR_RETURN(ends_well, window.IsZeroFrom(contents.end));
    }
    if (!ends_well && !window.reaches_end()) {
      // What is wrong is judged by the rest of the file.
      KVORUM_RETURN_IF_ERROR(window.Reload(contents.end));
      outcome = CollectRecords(window, place, &collector, &contents);
    }
    KVORUM_RETURN_IF_ERROR(outcome.status());
    contents.torn = !ends_well;
    contents.clean_after_end = ends_well && window.reaches_end();
    if (ends_well || !seeks_holes) continue;
    if (const std::optional<uint64_t> mark = window.FindSyncMark(contents.end)) {
      return absl::DataLossError(fmt::format(
          "wal: records are missing, although all up to position {} was synced: in file '{}' at position: {}",
          *mark, path, contents.end));
    }
  }
  contents.last_index = std::max(contents.last_index, start.index);
  return contents;
}

absl::StatusOr<Metadata> DecodeMetadata(std::string_view encoded) {
  Metadata metadata;
  wire::Reader reader(encoded);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number > 2) continue;
    if (field.type != wire::Type::kVarint) return absl::DataLossError("wal: malformed metadata");
    (field.number == 1 ? metadata.node_id : metadata.cluster_id) = field.varint;
  }
  if (!reader.ok()) return absl::DataLossError("wal: malformed metadata");
  return metadata;
}

absl::Status CheckHasSnapshot(const LogContents& contents, const SnapshotRecord& start) {
  const bool found = std::any_of(contents.snapshots.begin(), contents.snapshots.end(),
                                 [&](const SnapshotRecord& record) { return record.index == start.index; });
  if (found) return absl::OkStatus();
  return absl::NotFoundError(
      fmt::format("wal: snapshot not found: index {}, term {}", start.index, start.term));
}

}  // namespace kvorum::wal
