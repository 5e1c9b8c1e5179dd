#include "archive/archiver.h"

#include <algorithm>
#include <utility>

#include "archive/base_copy.h"
#include "archive/pack.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "fmt/format.h"
#include "proto/archive.pb.h"
#include "raft/codec.h"
#include "wal/log_reader.h"
#include "wal/segments.h"
#include "wal/wal.h"

namespace kvorum::archive {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr auto kTurnInterval = seconds(1);
/// How often who does not write looks how far the archive is, while it lacks something.
constexpr auto kRefreshInterval = seconds(5);
/// Who does not lead writes where nobody has for so long.
constexpr auto kPatience = seconds(15);
/// A stop does not wait longer. The log keeps the rest for the next start.
constexpr auto kTimeToFinish = seconds(5);
/// After so long, nobody is still writing a base copy.
constexpr milliseconds kLongestCopy = std::chrono::hours(24);
constexpr size_t kPieceBytes = size_t{8} << 20;
constexpr auto kPruneInterval = std::chrono::hours(1);
/// Small pieces are joined when there are so many.
constexpr int kPiecesToJoin = 64;
/// A piece as large as that stays as it is: to join it costs as much as to write it did.
constexpr size_t kLargePieceBytes = size_t{1} << 20;
/// So many segments of 64 MiB wait for an archive that cannot be reached; then a gap is taken.
constexpr size_t kMostSegments = 256;

size_t BytesOf(const raft::Entry& entry) { return sizeof(entry) + entry.data.size(); }

int64_t UnixMillisecondsOf(const Clock& clock) {
  return std::chrono::duration_cast<milliseconds>(clock.WallNow().time_since_epoch()).count();
}

/// When entries were applied, as marks say it.
class MarkBuilder {
 public:
  MarkBuilder(const Moments& moments, const Clock& clock)
      : moments_(moments), now_ms_(UnixMillisecondsOf(clock)) {}

  /// In the order of the log. `revision`: behind the entry; 0: not known.
  void Add(uint64_t index, int64_t revision) {
    if (index > last_) note_ = moments_.OfIndex(index, &last_);
    const int64_t unix_ms = note_ ? note_->unix_ms : now_ms_;
    if (revision == 0 && note_) revision = note_->revision;
    if (marks_.empty() || marks_.back().unix_ms != unix_ms) marks_.emplace_back();
    marks_.back() = {.index = index, .revision = revision, .unix_ms = unix_ms};
  }
  std::vector<Position> Finish() { return std::move(marks_); }

 private:
  const Moments& moments_;
  const int64_t now_ms_;
  std::vector<Position> marks_;
  std::optional<Moments::Note> note_;
  uint64_t last_ = 0;  // that it speaks of
};

}  // namespace

int64_t Archiver::UnixMilliseconds() const { return UnixMillisecondsOf(*options_.clock); }

Archiver::Archiver(ArchiverOptions options, std::unique_ptr<Target> target)
    : options_(std::move(options)),
      target_(std::move(target)),
      folder_(FolderOf(options_.cluster)),
      failures_(options_.metrics->NewCounter("kvorum_archive_failures_total",
                                             "How often writing to the archive failed.")) {
  options_.metrics->NewGaugeCallback("kvorum_archive_position", "The last log entry that the archive has.",
                                     [this] { return static_cast<double>(position()); });
  options_.metrics->NewGaugeCallback("kvorum_archive_lag_seconds",
                                     "For how long there has been something that the archive does not have.",
                                     [this] { return std::chrono::duration<double>(Lag()).count(); });
}

std::chrono::nanoseconds Archiver::Lag() const {
  const int64_t since = behind_since_.load();
  if (since == 0) return std::chrono::nanoseconds(0);
  return options_.clock->Now().time_since_epoch() - std::chrono::nanoseconds(since);
}

void Archiver::Start() {
  options_.executor->Post([this] {
    advanced_ = options_.clock->Now();  // others get their time from now on
    Turn();
  });
}

void Archiver::Finish() {
  target_->GiveUpAfter(kTimeToFinish);
  options_.executor->Post([this] {
    if (!failing_) Report(Work());
  });
}

void Archiver::Take(std::span<const raft::Entry> entries, int64_t revision) {
  if (entries.empty()) return;
  recent_.Add(entries, revision);
  taken_.store(entries.back().index.value(), std::memory_order_release);
  int64_t none = 0;
  behind_since_.compare_exchange_strong(none, options_.clock->Now().time_since_epoch().count());
}

void Archiver::Turn() {
  Report(Work());
  options_.executor->PostAfter(kTurnInterval, [this] { Turn(); });
}

void Archiver::Report(const absl::Status& status) {
  if (!status.ok()) {
    failures_.Add();
    known_ = false;  // what was written is looked up again
    // The others may not have reached the archive either: their time begins when it is back.
    advanced_ = options_.clock->Now();
  }
  if (status.ok() == !failing_) return;
  failing_ = !status.ok();
  if (failing_) {
    KVORUM_LOG(*options_.logger, kError, "cannot write to the archive; trying again",
               {"error", std::string(status.message())});
  } else {
    KVORUM_LOG(*options_.logger, kInfo, "writing to the archive again", {"archived-index", position()});
  }
}

absl::Status Archiver::Work() {
  const uint64_t taken = taken_.load(std::memory_order_acquire);
  if (taken == 0) return absl::OkStatus();
  const MonotonicTime now = options_.clock->Now();
  const bool mine = options_.is_leader();
  // The leader before may have written since this member looked.
  if (!std::exchange(led_, mine) && mine) known_ = false;
  const bool waits_for_other = !mine && taken > position();
  if (!known_ || (waits_for_other && now >= refreshed_ + kRefreshInterval)) KVORUM_RETURN_IF_ERROR(Refresh());
  if (taken > position() && (mine || now >= advanced_ + kPatience)) {
    if (catalog_.bases.empty()) {
      AskForBase();
      return absl::OkStatus();
    }
    KVORUM_RETURN_IF_ERROR(WriteLog());
  }
  if (mine && !catalog_.bases.empty()) {
    const int64_t age = UnixMilliseconds() - catalog_.bases.back().at.unix_ms;
    const bool due = age >= std::chrono::duration_cast<milliseconds>(options_.base_interval).count();
    if (due && position() > catalog_.bases.back().at.index) AskForBase();
    if (!pruned_ || now >= *pruned_ + kPruneInterval) {
      pruned_ = now;
      KVORUM_RETURN_IF_ERROR(Prune());
    }
  }
  PurgeLog();
  if (position() >= taken) {  // what came since is younger than this turn
    const bool all = position() >= taken_.load(std::memory_order_acquire);
    behind_since_.store(all ? 0 : now.time_since_epoch().count());
  }
  return absl::OkStatus();
}

absl::Status Archiver::Refresh() {
  KVORUM_ASSIGN_OR_RETURN(catalog_, ReadCatalog(*target_, folder_));
  refreshed_ = options_.clock->Now();
  const uint64_t end = catalog_.End().index;
  if (end > position() || !known_) {
    if (end > position()) {
      advanced_ = refreshed_;
      takes_gap_ = false;
    }
    const std::vector<LogPiece> chain =
        catalog_.bases.empty() ? std::vector<LogPiece>() : catalog_.After(catalog_.bases.back().at.index);
    last_term_ = raft::Term(0);
    if (!chain.empty()) {
      KVORUM_ASSIGN_OR_RETURN(const std::string object, target_->Read(chain.back().name));
      KVORUM_ASSIGN_OR_RETURN(const LogPart part, DecodeLog(options_.cluster, object));
      last_term_ = part.entries.back().term;
    } else if (!catalog_.bases.empty()) {
      KVORUM_ASSIGN_OR_RETURN(const std::string object, target_->Read(catalog_.bases.back().folder + "info"));
      KVORUM_ASSIGN_OR_RETURN(const std::string head, UnpackHead(object));
      kvorumpb::BaseInfo info;
      if (!info.ParseFromString(head))
        return absl::DataLossError("the info file of a base copy is malformed");
      KVORUM_ASSIGN_OR_RETURN(const raft::Snapshot snapshot, raft::DecodeSnapshot(info.snapshot()));
      last_term_ = snapshot.metadata.term;
    }
    position_.store(end, std::memory_order_release);
  }
  known_ = true;
  return ForgetArchived();
}

absl::Status Archiver::ForgetArchived() {
  const raft::Term known = recent_.TermOf(position());
  if (known != raft::Term(0) && last_term_ != raft::Term(0) && known != last_term_) {
    return absl::FailedPreconditionError(
        fmt::format("the archive has a different history of cluster {:x}: entry {} is of term {} there, "
                    "and of term {} here",
                    options_.cluster.value(), position(), last_term_, known));
  }
  recent_.ForgetTo(position());
  return absl::OkStatus();
}

EncodedLog Archiver::Recent() {
  EncodedLog log;
  MarkBuilder marks(*options_.moments, *options_.clock);
  for (std::shared_ptr<const RecentLog::Chunk>& chunk : recent_.After(position(), kPieceBytes)) {
    for (const RecentLog::State& state : chunk->states) marks.Add(state.index, state.revision);
    log.chunks.push_back(std::move(chunk));
  }
  log.marks = marks.Finish();
  return log;
}

absl::StatusOr<EncodedLog> Archiver::ReadLog() {
  const uint64_t next = position() + 1;
  KVORUM_ASSIGN_OR_RETURN(std::vector<wal::Segment> all,
                          wal::ListSegments(*options_.env, options_.wal_dir, NullLogger()));
  KVORUM_ASSIGN_OR_RETURN(std::vector<wal::Segment> segments,
                          wal::SelectSegments(std::move(all), raft::Index(next)));
  // Two are enough to go on: an entry is believed where a later state says that it was committed.
  if (segments.size() > 2) segments.resize(2);
  const wal::SnapshotRecord start{.index = raft::Index(position()), .term = last_term_, .conf_state = {}};
  KVORUM_ASSIGN_OR_RETURN(
      wal::LogContents contents,
      wal::ReadSegments(*options_.env, options_.wal_dir, segments, start, wal::Collect::kUntilReplaced));
  const uint64_t committed = std::min(contents.hard_state.commit.value(), taken_.load());
  const RecentLog::State last = recent_.last();
  MarkBuilder marks(*options_.moments, *options_.clock);
  LogPart part;
  for (raft::Entry& entry : contents.entries) {
    const uint64_t index = entry.index.value();
    if (index > committed) break;
    // Of the others the revision is known to the second.
    marks.Add(index, index == last.index ? last.revision : 0);
    part.entries.push_back(std::move(entry));
  }
  if (part.entries.empty() || part.entries.front().index.value() != next) {
    return absl::NotFoundError("the log has no entry that follows the archive's");
  }
  part.marks = marks.Finish();
  return Encode(std::move(part));
}

absl::Status Archiver::WriteLog() {
  // What came while a piece was written waits for the next turn, unless it is much.
  for (size_t bytes = kPieceBytes;
       bytes >= kPieceBytes && position() < taken_.load(std::memory_order_acquire);) {
    KVORUM_RETURN_IF_ERROR(ForgetArchived());
    EncodedLog log = Recent();
    if (log.chunks.empty()) {
      absl::StatusOr<EncodedLog> read = ReadLog();
      if (!read.ok()) {
        // Another member may have what this one lacks; the next turn looks whether it has written it.
        known_ = false;
        if (options_.clock->Now() < advanced_ + 2 * kPatience) return absl::OkStatus();
        KVORUM_LOG(*options_.logger, kWarn,
                   "the archive will have a gap: the log no longer has the next entries",
                   {"archived-index", position()}, {"error", std::string(read.status().message())});
        takes_gap_ = true;
        AskForBase();
        return absl::OkStatus();
      }
      log = *std::move(read);
    }
    KVORUM_RETURN_IF_ERROR(WritePiece(log));
    recent_.ForgetTo(position());
    bytes = recent_.bytes();
  }
  if (pieces_since_join_ < kPiecesToJoin) return absl::OkStatus();
  pieces_since_join_ = 0;
  return Join(std::exchange(joined_to_, position()), position());
}

absl::Status Archiver::WritePiece(const EncodedLog& log) {
  const Position last = log.marks.back();
  const uint64_t first = log.chunks.front()->first;
  const std::string name = NameOfLog(folder_, first, last);
  const std::string object = EncodeLog(options_.cluster, log);
  const absl::Status written = target_->Write(name, object);
  if (!IsPlanted(PlantedBug::kArchiveSkips)) KVORUM_RETURN_IF_ERROR(written);
  if (last.index > position()) {
    last_term_ = log.chunks.back()->last_term;
    position_.store(last.index, std::memory_order_release);
    takes_gap_ = false;
    advanced_ = options_.clock->Now();
    if (++pieces_since_join_ == 1 && joined_to_ == 0) joined_to_ = first - 1;
  }
  catalog_.log.push_back({.first = first, .last = last, .name = name, .bytes = object.size()});
  return absl::OkStatus();
}

absl::Status Archiver::Join(uint64_t after, uint64_t to) {
  // In memory at a time; what is compressed well is much more than its pieces.
  constexpr size_t kMostJoinedBytes = 4 * kPieceBytes;
  std::ranges::sort(catalog_.log, {}, &LogPiece::first);
  std::vector<LogPiece> pieces = catalog_.After(after);
  std::erase_if(pieces, [to](const LogPiece& piece) { return piece.last.index > to; });
  const auto is_large = [](const LogPiece& piece) { return piece.bytes >= kLargePieceBytes; };
  for (auto begin = std::ranges::find_if_not(pieces, is_large); begin != pieces.end();) {
    LogPart joined;
    size_t bytes = 0;
    auto end = begin;
    for (; end != pieces.end() && !is_large(*end) && bytes < kMostJoinedBytes; ++end) {
      KVORUM_ASSIGN_OR_RETURN(const std::string object, target_->Read(end->name));
      KVORUM_ASSIGN_OR_RETURN(LogPart part, DecodeLog(options_.cluster, object));
      const uint64_t known = joined.entries.empty() ? 0 : joined.entries.back().index.value();
      for (raft::Entry& entry : part.entries) {
        if (entry.index.value() <= known) continue;
        bytes += BytesOf(entry);
        joined.entries.push_back(std::move(entry));
      }
      for (const Position& mark : part.marks) {
        if (mark.index > known) joined.marks.push_back(mark);
      }
    }
    if (end - begin > 1) {
      KVORUM_RETURN_IF_ERROR(WritePiece(Encode(std::move(joined))));
      const std::string written = catalog_.log.back().name;
      for (auto piece = begin; piece != end; ++piece) {
        if (piece->name == written) continue;
        KVORUM_RETURN_IF_ERROR(target_->Remove(piece->name));
        std::erase_if(catalog_.log, [&](const LogPiece& one) { return one.name == piece->name; });
      }
    }
    begin = std::find_if_not(end, pieces.end(), is_large);
  }
  std::ranges::sort(catalog_.log, {}, &LogPiece::first);
  return absl::OkStatus();
}

void Archiver::AskForBase() {
  const MonotonicTime now = options_.clock->Now();
  if (writing_base_ || (copying_since_ && now < *copying_since_ + kPatience)) return;
  copying_since_ = now;
  options_.copy_state([this](member::StateCopy copy) {
    options_.executor->Post([this, copy = std::move(copy)]() mutable {
      copying_since_.reset();
      writing_base_ = true;
      Report(WriteBase(std::move(copy)));
      writing_base_ = false;
      pruned_.reset();
    });
  });
}

absl::Status Archiver::WriteBase(member::StateCopy copy) {
  const raft::SnapshotMetadata& metadata = copy.snapshot.metadata;
  const Position at = {
      .index = metadata.index.value(), .revision = copy.revision, .unix_ms = UnixMilliseconds()};
  // What it has is not written afterwards.
  if (!catalog_.bases.empty() && !takes_gap_) {
    KVORUM_RETURN_IF_ERROR(CatchUp(at.index));
    if (position() < at.index) return absl::OkStatus();  // another member may have it
  }
  const std::string folder = FolderOfBase(folder_, at);
  // If this fails, Prune tries again.
  if (std::ranges::count(catalog_.unfinished, last_begun_, &BaseCopy::folder) > 0)
    RemoveBase(last_begun_).IgnoreError();
  last_begun_ = folder;
  KVORUM_LOG(*options_.logger, kInfo, "writing a base copy to the archive", {"index", at.index},
             {"revision", at.revision});

  kvorumpb::BaseInfo info;
  info.set_cluster(options_.cluster.value());
  info.set_snapshot(raft::Encode(copy.snapshot));
  info.set_revision(at.revision);
  info.set_unix_ms(at.unix_ms);
  // A large copy takes its time; the log goes on meanwhile.
  const auto write_log = [&] {
    return !takes_gap_ && position() >= at.index ? WriteLog() : absl::OkStatus();
  };
  KVORUM_RETURN_IF_ERROR(WriteRecords(*target_, folder, std::move(copy.database), write_log, &info));
  KVORUM_RETURN_IF_ERROR(target_->Write(folder + "info", Pack(info.SerializeAsString(), "")));
  const uint64_t before = catalog_.bases.empty() ? at.index : catalog_.bases.back().at.index;
  catalog_.bases.push_back({.at = at, .folder = folder, .bytes = info.bytes()});
  if (position() < at.index) {
    last_term_ = metadata.term;
    position_.store(at.index, std::memory_order_release);
  }
  takes_gap_ = false;
  advanced_ = options_.clock->Now();
  return Join(before, at.index);
}

absl::Status Archiver::CatchUp(uint64_t index) {
  for (uint64_t before = 0; position() < index && position() > before;) {
    before = position();
    KVORUM_RETURN_IF_ERROR(WriteLog());
  }
  return absl::OkStatus();
}

absl::Status Archiver::RemoveBase(const std::string& folder) {
  // First what says that it is whole.
  KVORUM_RETURN_IF_ERROR(target_->Remove(folder + "info"));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Target::Object> parts, target_->List(folder));
  for (const Target::Object& part : parts) KVORUM_RETURN_IF_ERROR(target_->Remove(part.name));
  return absl::OkStatus();
}

absl::Status Archiver::Prune() {
  KVORUM_RETURN_IF_ERROR(Refresh());
  for (const BaseCopy& base : catalog_.unfinished) {
    if (base.at.unix_ms < UnixMilliseconds() - kLongestCopy.count())
      KVORUM_RETURN_IF_ERROR(RemoveBase(base.folder));
  }
  const int64_t keep_ms = std::chrono::duration_cast<milliseconds>(options_.keep).count();
  uint64_t bytes = 0;
  for (const BaseCopy& base : catalog_.bases) bytes += base.bytes;
  for (const LogPiece& piece : catalog_.log) bytes += piece.bytes;
  // The oldest base copy goes where the next one covers all that is to be kept.
  while (catalog_.bases.size() > 1) {
    const BaseCopy oldest = catalog_.bases.front();
    const BaseCopy& next = catalog_.bases[1];
    const bool too_old = keep_ms > 0 && next.at.unix_ms <= UnixMilliseconds() - keep_ms;
    const bool too_much = options_.keep_bytes > 0 && bytes > options_.keep_bytes;
    if (!too_old && !too_much) break;
    KVORUM_RETURN_IF_ERROR(RemoveBase(oldest.folder));
    bytes -= std::min(bytes, oldest.bytes);
    for (const LogPiece& piece : catalog_.log) {
      if (piece.last.index > next.at.index) continue;
      KVORUM_RETURN_IF_ERROR(target_->Remove(piece.name));
      bytes -= std::min(bytes, piece.bytes);
    }
    std::erase_if(catalog_.log, [&](const LogPiece& piece) { return piece.last.index <= next.at.index; });
    KVORUM_LOG(*options_.logger, kInfo, "removed the oldest part of the archive",
               {"up-to-index", next.at.index});
    catalog_.bases.erase(catalog_.bases.begin());
  }
  return absl::OkStatus();
}

void Archiver::PurgeLog() {
  if (options_.keep_segments == 0) return;
  const auto segments = wal::ListSegments(*options_.env, options_.wal_dir, NullLogger());
  if (!segments.ok()) return;
  size_t needed = 0;
  for (const wal::Segment& segment : *segments) {
    if (segment.index.value() > position() + 1 && !IsPlanted(PlantedBug::kArchivePurgesLog)) ++needed;
  }
  const size_t keep =
      std::min(std::max(options_.keep_segments, needed + 1), std::max(options_.keep_segments, kMostSegments));
  if (segments->size() > keep) wal::Purge(*options_.env, options_.wal_dir, keep).IgnoreError();
}

}  // namespace kvorum::archive
