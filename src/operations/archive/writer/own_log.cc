#include "operations/archive/writer/own_log.h"

#include <algorithm>
#include <utility>

#include "base/log.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "consensus/wal/log_reader.h"
#include "consensus/wal/segments.h"
#include "consensus/wal/wal.h"

namespace kvorum::archive {
namespace {

constexpr uint64_t kSegmentBytes = uint64_t{64} << 20;
/// At most this many segments are kept for an unreachable archive. Beyond that, the archive gets a gap.
constexpr size_t kMaxSegments = 256;
/// Segments that are kept for the archive must leave this much disk space free.
constexpr uint64_t kReserveBytes = uint64_t{1} << 30;

}  // namespace

void OwnLog::Release(const Link& link) {
  released_ = link;
  recent_.ForgetTo(link.index);
}

absl::StatusOr<EncodedLog> OwnLog::After(Tip* tip, size_t bytes) {
  wal::EntryLocations located = std::exchange(located_, {});
  if (const auto recent = recent_.After(tip->link.index, bytes); !recent.empty())
    return Continue(tip, {recent.begin(), recent.end()}, recent.back()->revision);
  const RecentLog::State now = last();
  const raft::Index next(tip->link.index + 1);
  if (!located.Has(next)) {
    KVORUM_ASSIGN_OR_RETURN(located, Locate(tip->link.index));
  }
  KVORUM_ASSIGN_OR_RETURN(const std::vector<raft::Entry> entries,
                          located.Read(*options_.env, next, located.end(), bytes));
  located_ = std::move(located);
  // The WAL does not record revisions.
  const bool is_all = entries.back().index.value() == now.index;
  return Continue(tip, ToChunks(entries), is_all ? now.revision : tip->at.revision);
}

Link OwnLog::LinkAt(uint64_t index, uint64_t look_back_to) {
  if (index == released_.index) return released_;
  const Chunks chunks = recent_.Between(look_back_to, index);
  const RecentLog::State skipped = recent_.skipped();
  if (chunks.empty()) return {.index = index, .term = skipped.index == index ? skipped.term : 0};
  const uint64_t before = chunks.front()->first - 1;
  Chain chain(before == released_.index ? released_ : Link{.index = before});
  for (const std::shared_ptr<const LogChunk>& chunk : chunks) {
    chunk->ForEach(index, [&chain](raft::EntryType type, raft::Term term, std::string_view data) {
      chain.Add(type, term, data);
    });
  }
  return chain.link();
}

HistoryMatch OwnLog::Match(const Link& link) {
  if (IsPlanted(PlantedBug::kForkUnseen)) return HistoryMatch::kSame;
  const uint64_t first = link.witness == 0 ? link.index : link.witness;
  const HistoryMatch by_memory = Compare(LinkAt(link.index, first), link);
  if (by_memory != HistoryMatch::kUnknown || first == 0 || first > link.index) return by_memory;
  const absl::StatusOr<wal::EntryLocations> located = Locate(first - 1);
  if (!located.ok() || !located->Has(raft::Index(link.index))) return HistoryMatch::kUnknown;
  const absl::StatusOr<std::vector<raft::Entry>> entries =
      located->Read(*options_.env, raft::Index(first), raft::Index(link.index + 1), raft::kNoLimit);
  if (!entries.ok()) return HistoryMatch::kUnknown;
  Chain chain({.index = first - 1});
  chain.Add(*entries);
  // Where `link` has a request, this log has none.
  if (link.witness != 0 && chain.link().witness == 0) return HistoryMatch::kDifferent;
  return Compare(chain.link(), link);
}

absl::StatusOr<wal::EntryLocations> OwnLog::Locate(uint64_t index) {
  KVORUM_ASSIGN_OR_RETURN(std::vector<wal::Segment> all,
                          wal::ListSegments(*options_.env, options_.wal_dir, NullLogger()));
  KVORUM_ASSIGN_OR_RETURN(std::vector<wal::Segment> segments,
                          wal::SelectSegments(std::move(all), raft::Index(index + 1)));
  // Two segments are enough to make progress: an entry is used only if a later hard state shows it committed.
  if (segments.size() > 2) segments.resize(2);
  const wal::SnapshotRecord start{.index = raft::Index(index), .term = {}, .conf_state = {}};
  KVORUM_ASSIGN_OR_RETURN(wal::LogContents contents,
                          wal::ReadSegments(*options_.env, options_.wal_dir, segments, start,
                                            wal::Collect::kUntilReplaced, wal::EntryData::kLeaveOnDisk));
  const uint64_t committed = std::min(contents.hard_state.commit.value(), last().index);
  if (committed <= index || contents.entries.empty())
    return absl::NotFoundError("the WAL does not contain the entry that follows the last archived one");
  contents.locations.frames.resize(std::min<uint64_t>(contents.entries.size(), committed - index));
  return std::move(contents.locations);
}

void OwnLog::Purge() {
  if (options_.keep_segments == 0) return;
  const auto segments = wal::ListSegments(*options_.env, options_.wal_dir, NullLogger());
  if (!segments.ok()) return;
  // Keep the witness entry, with which the next start proves that the archive belongs to this log.
  const uint64_t first = released_.witness == 0 ? released_.index : released_.witness;
  const size_t needed =
      1 + static_cast<size_t>(std::ranges::count_if(*segments, [first](const wal::Segment& segment) {
        return segment.index.value() > first && !IsPlanted(PlantedBug::kArchivePurgesLog);
      }));
  const uint64_t free_bytes = options_.free_bytes ? options_.free_bytes() : UINT64_MAX;
  const uint64_t lacking =
      (kReserveBytes - std::min(kReserveBytes, free_bytes) + kSegmentBytes - 1) / kSegmentBytes;
  const size_t fitting = segments->size() - std::min<size_t>(segments->size(), lacking);
  const size_t keep = std::max(options_.keep_segments, std::min({needed, kMaxSegments, fitting}));
  if (segments->size() > keep) wal::Purge(*options_.env, options_.wal_dir, keep).IgnoreError();
}

}  // namespace kvorum::archive
