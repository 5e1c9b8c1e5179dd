#include "consensus/wal/scrub.h"

#include <algorithm>
#include <vector>

#include "base/file_state.h"
#include "base/status.h"
#include "base/wire.h"
#include "consensus/wal/record_reader.h"
#include "consensus/wal/segments.h"
#include "fmt/format.h"

namespace kvorum::wal {
namespace {

/// The index of an entry or a snapshot; 0 for other records.
raft::Index IndexOf(const Record& record) {
  const auto type = static_cast<RecordType>(record.type);
  if (type != RecordType::kEntry && type != RecordType::kSnapshot) return raft::Index(0);
  wire::Reader reader(record.data);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == (type == RecordType::kEntry ? 3 : 1)) return raft::Index(field.varint);
  }
  return raft::Index(0);
}

}  // namespace

absl::StatusOr<bool> Scrub::Step(size_t bytes) {
  absl::StatusOr<bool> more = Continue(bytes);
  if (!more.value_or(false)) round_.reset();
  return more.ok() ? more : AbsentIsCorrupt(more.status());
}

absl::StatusOr<bool> Scrub::Continue(size_t bytes) {
  KVORUM_ASSIGN_OR_RETURN(std::vector<Segment> segments, ListSegments(env_, directory_, NullLogger()));
  if (!round_) {
    // After the listing: a segment is purged only once there is a later snapshot.
    KVORUM_ASSIGN_OR_RETURN(const Needed needed, needed_());
    KVORUM_ASSIGN_OR_RETURN(segments, SelectSegments(std::move(segments), needed.snapshot));
    round_ = Round{.synced = needed.synced, .sequence = segments.front().sequence};
  }
  Round& round = *round_;
  const auto segment = std::ranges::lower_bound(segments, round.sequence, {}, &Segment::sequence);
  if (segment == segments.end()) {
    if (round.reached >= round.synced) return false;
    return absl::DataLossError(fmt::format(
        "{} is corrupt, or the next segment is missing: the WAL ends at entry {}, but was synced up to {}",
        PathOf(directory_, segments.back().name), round.reached, round.synced));
  }
  if (std::exchange(round.sequence, segment->sequence) != segment->sequence) round.offset = round.crc = 0;
  if (segment->index > round.reached) round.reached = segment->index - 1;
  const std::string path = PathOf(directory_, segment->name);
  const bool is_last = segment + 1 == segments.end();
  absl::StatusOr<bool> more = ReadSegment(path, is_last, bytes);
  if (absl::IsDataLoss(more.status())) {
    // A write in progress can look like corruption, but not at the same position in two steps.
    const std::pair place(round.sequence, round.offset);
    if (std::exchange(round.suspect, place) != place) return true;
    return absl::DataLossError(fmt::format("{}: the record at position {} is corrupt", path, round.offset));
  }
  const bool was_purged = absl::IsNotFound(more.status());
  if (!was_purged && more.value_or(true)) return more;
  if (!was_purged && !is_last && round.reached + 1 < segment[1].index)
    return absl::DataLossError(
        fmt::format("{} is corrupt: the file is truncated at position {}", path, round.offset));
  ++round.sequence;
  round.offset = round.crc = 0;
  return true;
}

absl::StatusOr<bool> Scrub::ReadSegment(const std::string& path, bool is_last, size_t bytes) {
  Round& round = *round_;
  // The reader counts sectors from the start of its input.
  const uint64_t base = round.offset - round.offset % kSectorSizeBytes;
  KVORUM_ASSIGN_OR_RETURN(const uint64_t size, env_.FileSize(path));
  std::string window;
  KVORUM_RETURN_IF_ERROR(env_.ReadRange(path, base, bytes + 2 * kSectorSizeBytes, &window));
  const auto needed = [&] {
    const std::string_view rest =
        std::string_view(window).substr(std::min<uint64_t>(round.offset - base, window.size()));
    return std::min(round.offset + FrameBytes(rest) + kSectorSizeBytes, std::max(size, round.offset)) - base;
  };
  if (const uint64_t whole = needed(); whole > window.size()) {
    KVORUM_RETURN_IF_ERROR(env_.ReadRange(path, base + window.size(), whole - window.size(), &window));
  }
  if (round.offset - base > window.size()) return false;
  RecordReader reader(window, path, is_last ? RecordReader::Place::kLast : RecordReader::Place::kEarlier,
                      round.crc, round.offset - base);
  do {
    Record record;
    KVORUM_ASSIGN_OR_RETURN(const RecordReader::Outcome outcome, reader.Next(&record));
    if (outcome != RecordReader::Outcome::kRecord) return false;
    round.offset = base + reader.offset();
    round.reached = std::max(round.reached, IndexOf(record));
    round.crc = reader.crc();
  } while (needed() <= window.size());
  return true;
}

}  // namespace kvorum::wal
