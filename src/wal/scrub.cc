#include "wal/scrub.h"

#include <algorithm>
#include <vector>

#include "base/status.h"
#include "fmt/format.h"
#include "wal/record_reader.h"
#include "wal/segments.h"

namespace kvorum::wal {

absl::StatusOr<bool> Scrub::Step(size_t bytes) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Segment> segments, ListSegments(env_, directory_, NullLogger()));
  const auto segment = std::ranges::lower_bound(segments, sequence_, {}, &Segment::sequence);
  if (segment == segments.end() || segment->sequence != sequence_) offset_ = crc_ = 0;
  if (segment == segments.end()) {
    sequence_ = 0;
    return false;
  }
  sequence_ = segment->sequence;
  const std::string path = PathOf(directory_, segment->name);
  const bool is_last = segment + 1 == segments.end();
  absl::StatusOr<bool> more = ReadOn(path, is_last, bytes);
  if (absl::IsDataLoss(more.status())) {
    // A write that is under way can look like damage, but not in two steps in the same place.
    const std::pair place(sequence_, offset_);
    if (std::exchange(suspect_, place) != place) return true;
    return absl::DataLossError(fmt::format("{}: the record at position {} is damaged", path, offset_));
  }
  if (absl::IsInternal(more.status())) return more;
  if (more.value_or(false)) return true;  // a segment that was purged meanwhile has ended
  ++sequence_;
  offset_ = crc_ = 0;
  return true;
}

absl::StatusOr<bool> Scrub::ReadOn(const std::string& path, bool is_last, size_t bytes) {
  // The reader counts sectors from the start of what it is given.
  const uint64_t base = offset_ - offset_ % kSectorSizeBytes;
  KVORUM_ASSIGN_OR_RETURN(const uint64_t size, env_.FileSize(path));
  std::string window;
  KVORUM_RETURN_IF_ERROR(env_.ReadRange(path, base, bytes + 2 * kSectorSizeBytes, &window));
  const auto needed = [&] {
    const std::string_view rest =
        std::string_view(window).substr(std::min<uint64_t>(offset_ - base, window.size()));
    return std::min(offset_ + FrameBytes(rest) + kSectorSizeBytes, std::max(size, offset_)) - base;
  };
  if (const uint64_t whole = needed(); whole > window.size()) {
    KVORUM_RETURN_IF_ERROR(env_.ReadRange(path, base + window.size(), whole - window.size(), &window));
  }
  if (offset_ - base > window.size()) return false;
  RecordReader reader(window, path, is_last ? RecordReader::Place::kLast : RecordReader::Place::kEarlier,
                      crc_, offset_ - base);
  do {
    Record record;
    KVORUM_ASSIGN_OR_RETURN(const RecordReader::Outcome outcome, reader.Next(&record));
    if (outcome != RecordReader::Outcome::kRecord) return false;
    offset_ = base + reader.offset();
    crc_ = reader.crc();
  } while (needed() <= window.size());
  return true;
}

}  // namespace kvorum::wal
