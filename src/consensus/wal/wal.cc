#include "consensus/wal/wal.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/check.h"
#include "base/compression/entry_codec.h"
#include "base/file_state.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "base/vital_metrics.h"
#include "consensus/wal/frame_encoder.h"
#include "consensus/wal/log_reader.h"
#include "consensus/wal/record_reader.h"
#include "consensus/wal/segment_maker.h"
#include "consensus/wal/segment_window.h"
#include "consensus/wal/segments.h"
#include "fmt/format.h"

namespace kvorum::wal {
namespace {

/// A sync that only overwrites blocks needs no entry in the file system's journal (measured on ext4: 90 µs
/// instead of 145 µs for 8 KiB). Records that reach new blocks are therefore followed by so many zeros.
constexpr uint64_t kZerosAheadBytes = 128 << 10;
/// A write of more than this gains less by zeros than it costs to write them.
constexpr uint64_t kLargeWriteBytes = kZerosAheadBytes / 2;

constexpr std::chrono::seconds kSlowSync(1);

struct Metrics {
  explicit Metrics(metrics::Registry& registry)
      : sync_seconds(registry.NewHistogram(
            metrics::vital::kWalSyncs, "The latency distributions of fsync called by WAL.", 0.001, 2, 14)),
        write_seconds(registry.NewHistogram("etcd_disk_wal_write_duration_seconds",
                                            "The latency distributions of write called by WAL.", 0.001, 2,
                                            14)),
        write_bytes(registry.NewCounter("etcd_disk_wal_write_bytes_total",
                                        "Total number of bytes written in WAL.", metrics::Declared::kGauge)) {
  }

  metrics::Histogram& sync_seconds;
  metrics::Histogram& write_seconds;
  metrics::Counter& write_bytes;
};

std::string WithoutTrailingSlashes(std::string path) {
  while (path.size() > 1 && path.back() == '/') path.pop_back();
  return path;
}

/// The state of a log that is being written.
struct Tail {
  std::unique_ptr<WritableFile> file;
  std::string encoded_metadata;
  raft::HardState hard_state;
  raft::Index last_index;
  uint32_t crc = 0;
  uint64_t sequence = 0;
};

struct LockedSegment {
  raft::Index index;
  std::unique_ptr<FileLock> lock;
};

class WalImpl final : public Wal {
 public:
  WalImpl(const std::string& directory, const Options& options, Tail tail, std::deque<LockedSegment> locks)
      : directory_(directory),
        options_(options),
        encoded_metadata_(std::move(tail.encoded_metadata)),
        maker_(directory, options),
        file_(std::move(tail.file)),
        encoder_(tail.crc),
        hard_state_(tail.hard_state),
        last_index_(tail.last_index),
        sequence_(tail.sequence),
        locks_(std::move(locks)) {
    if (options_.metrics != nullptr) metrics_.emplace(*options_.metrics);
  }

  ~WalImpl() override {
    if (const absl::Status status = Sync(); !status.ok()) {
      KVORUM_LOG(*options_.logger, kWarn, "failed to sync WAL on closing", {"error", status});
    }
  }

  absl::Status Save(std::span<const Batch> batches) override {
    KVORUM_RETURN_IF_ERROR(failed_);
    return failed_ = DoSave(batches);
  }
  absl::Status SaveSnapshot(const SnapshotRecord& record) override {
    KVORUM_RETURN_IF_ERROR(failed_);
    AddSnapshot(record);
    return failed_ = FlushAndSync();
  }
  absl::Status Sync() override {
    KVORUM_RETURN_IF_ERROR(failed_);
    return failed_ = FlushAndSync();
  }

  absl::Status RewritePlain(const SnapshotRecord& start, const raft::Storage& log) override {
    KVORUM_RETURN_IF_ERROR(failed_);
    return failed_ = DoRewrite(start, log);
  }

  bool WantsNextSegment() const override {
    return file_->position() >= options_.segment_size_bytes / 2 && maker_.IsIdle();
  }
  void PrepareNextSegment() override { maker_.Prepare(); }

  absl::Status ReleaseTo(raft::Index index) override {
    // The newest segment that begins before `index` may hold it, or what follows it.
    size_t first_after = 0;
    while (first_after < locks_.size() && locks_[first_after].index < index) ++first_after;
    while (first_after-- > 1) locks_.pop_front();
    return absl::OkStatus();
  }

  /// The records that begin every segment but the first.
  void AddSegmentHead() {
    encoder_.AddCrc();
    encoder_.AddMetadata(encoded_metadata_);
    if (!hard_state_.empty()) encoder_.AddState(hard_state_);
  }

 private:
  absl::Status DoSave(std::span<const Batch> batches);
  bool AddBatch(const Batch& batch);
  void AddSnapshot(const SnapshotRecord& record);
  void AddState(const raft::HardState& state);
  /// The first record after a sync says that there was one: see FindSyncMark.
  void MarkSync() {
    if (std::exchange(is_sync_unmarked_, false)) encoder_.AddCrc();
  }
  absl::Status Cut();
  /// Ends the current segment, and continues in a file whose temporary name is returned.
  absl::StatusOr<NewSegment> BeginSegment();
  absl::Status NameSegment(NewSegment segment, raft::Index first_index);
  absl::Status DoRewrite(const SnapshotRecord& start, const raft::Storage& log);
  absl::Status Flush();
  absl::Status Write();
  absl::Status SyncFile();
  absl::Status FlushAndSync() {
    KVORUM_RETURN_IF_ERROR(Flush());
    return SyncFile();
  }

  // Constant after construction.
  const std::string directory_;
  const Options options_;
  const std::string encoded_metadata_;
  std::optional<Metrics> metrics_;

  SegmentMaker maker_;  // thread-safe

  // Owned by the writer.
  absl::Status failed_;  // the first failure
  std::unique_ptr<WritableFile> file_;
  uint64_t zeros_end_ = 0;  // up to here file_ is known to have blocks that were written, zeros or records
  bool dirty_ = false;      // file_ was written since its last sync
  bool is_sync_unmarked_ = false;
  uint64_t unsynced_bytes_ = 0;
  uint64_t usual_sync_bytes_ = 0;  // a moving average
  FrameEncoder encoder_;
  compression::EntryEncoder compressed_;  // of the current segment
  raft::HardState hard_state_;            // the last one encoded
  raft::Index last_index_;                // of the last entry or snapshot encoded
  uint64_t sequence_;                     // of file_
  std::deque<LockedSegment> locks_;       // oldest first; the last is file_'s
};

void WalImpl::AddState(const raft::HardState& state) {
  KVORUM_CHECK(state.term >= hard_state_.term, "term {} after {}", state.term, hard_state_.term);
  KVORUM_CHECK(state.commit <= last_index_, "commit {} in a log that ends at {}", state.commit, last_index_);
  MarkSync();
  encoder_.AddState(state);
  hard_state_ = state;
}

void WalImpl::AddSnapshot(const SnapshotRecord& record) {
  KVORUM_CHECK(record.index == raft::Index(0) || record.conf_state.has_value(),
               "Saved (not-initial) snapshot is missing ConfState: index {}", record.index);
  MarkSync();
  encoder_.AddSnapshot(record);
  last_index_ = std::max(last_index_, record.index);
}

/// True where the batch is promised to be on disk when Save returns.
bool WalImpl::AddBatch(const Batch& batch) {
  const raft::HardState& state = batch.hard_state;
  bool must_sync = !batch.entries.empty();
  if (!state.empty() && !IsPlanted(PlantedBug::kVoteNotSynced)) {
    must_sync |= state.term != hard_state_.term || state.vote != hard_state_.vote;
  }
  if (batch.snapshot != nullptr) {
    must_sync = true;
    AddSnapshot(*batch.snapshot);
    // The log vouches only for snapshots up to its commit index.
    raft::HardState committed = state.empty() ? hard_state_ : state;
    committed.commit = std::max(hard_state_.commit, batch.snapshot->index);
    const bool jumps = committed.commit != hard_state_.commit && committed.term > raft::Term(0);
    if (jumps && !batch.entries.empty()) AddState(committed);
  }
  for (const raft::Entry& entry : batch.entries) {
    KVORUM_CHECK(entry.index <= last_index_ + 1, "entry {} after {}", entry.index, last_index_);
    KVORUM_CHECK(entry.index > hard_state_.commit, "entry {} would replace a committed one", entry.index);
    MarkSync();
    if (batch.compresses && entry.attachment != nullptr) {
      encoder_.AddEntryWith(entry, compressed_.Encode(entry.data.view(), *entry.attachment));
    } else {
      encoder_.AddEntry(entry);
    }
    last_index_ = entry.index;
  }
  if (!state.empty()) AddState(state);
  return must_sync;
}

absl::Status WalImpl::DoSave(std::span<const Batch> batches) {
  // A log that was deleted goes on in its open file: the member may have the last copy, and must not end.
  const auto is_there = [this] {
    return options_.env->Exists(PathOf(directory_, SegmentName(sequence_, locks_.back().index)))
        .value_or(true);
  };
  if (file_->position() >= options_.segment_size_bytes && is_there()) KVORUM_RETURN_IF_ERROR(Cut());
  bool must_sync = false;
  for (const Batch& batch : batches) must_sync |= AddBatch(batch);
  return must_sync ? FlushAndSync() : Flush();
}

absl::Status WalImpl::Flush() {
  if (encoder_.empty()) return absl::OkStatus();
  const MonotonicTime begin = options_.clock->Now();
  KVORUM_RETURN_IF_ERROR(Write());
  dirty_ = true;
  unsynced_bytes_ += encoder_.size_bytes();
  if (metrics_) {
    metrics_->write_seconds.Observe(options_.clock->Now() - begin);
    metrics_->write_bytes.Add(encoder_.size_bytes());
  }
  encoder_.Clear();
  return absl::OkStatus();
}

/// The records, and where they go over new blocks zeros behind them; large records gain nothing by that.
absl::Status WalImpl::Write() {
  static constexpr char kZeros[kZerosAheadBytes] = {};
  const std::vector<std::string_view>& records = encoder_.Pieces();
  const uint64_t end = file_->position() + encoder_.size_bytes();
  const bool new_blocks = end > zeros_end_ && end < options_.segment_size_bytes;
  if (!new_blocks || std::max<uint64_t>(encoder_.size_bytes(), usual_sync_bytes_) > kLargeWriteBytes ||
      options_.unsafe_no_fsync) {
    return file_->Append(records);
  }
  std::vector<std::string_view> pieces = records;
  pieces.emplace_back(kZeros, std::min(kZerosAheadBytes, options_.segment_size_bytes - end));
  KVORUM_RETURN_IF_ERROR(file_->Append(pieces));
  zeros_end_ = file_->position();
  return file_->Seek(end);
}

absl::Status WalImpl::SyncFile() {
  if (!dirty_ || options_.unsafe_no_fsync) return absl::OkStatus();
  const MonotonicTime begin = options_.clock->Now();
  KVORUM_RETURN_IF_ERROR(file_->Sync());
  dirty_ = false;
  is_sync_unmarked_ = true;
  constexpr uint64_t kSyncsRemembered = 64;
  usual_sync_bytes_ =
      (usual_sync_bytes_ * (kSyncsRemembered - 1) + std::exchange(unsynced_bytes_, 0)) / kSyncsRemembered;
  const std::chrono::nanoseconds took = options_.clock->Now() - begin;
  if (metrics_) metrics_->sync_seconds.Observe(took);
  if (took > kSlowSync) {
    KVORUM_LOG(*options_.logger, kWarn, "slow fdatasync", {"took", took},
               {"expected-duration", std::chrono::nanoseconds(kSlowSync)});
  }
  return absl::OkStatus();
}

// Everything in the old segment is on disk before the new one has its name, and the new one's head before
// that too: whatever a crash leaves reads as one log.
absl::Status WalImpl::Cut() {
  KVORUM_ASSIGN_OR_RETURN(NewSegment next, BeginSegment());
  return NameSegment(std::move(next), last_index_ + 1);
}

absl::StatusOr<NewSegment> WalImpl::BeginSegment() {
  KVORUM_RETURN_IF_ERROR(Flush());
  KVORUM_RETURN_IF_ERROR(file_->Truncate(file_->position()));
  dirty_ = true;
  KVORUM_RETURN_IF_ERROR(SyncFile());

  KVORUM_ASSIGN_OR_RETURN(NewSegment next, maker_.Take());
  file_ = std::move(next.file);
  zeros_end_ = 0;
  compressed_ = {};
  AddSegmentHead();
  return next;
}

absl::Status WalImpl::NameSegment(NewSegment segment, raft::Index first_index) {
  KVORUM_RETURN_IF_ERROR(FlushAndSync());
  const std::string path = PathOf(directory_, SegmentName(sequence_ + 1, first_index));
  KVORUM_RETURN_IF_ERROR(options_.env->Rename(segment.path, path));
  if (!options_.unsafe_no_fsync && !IsPlanted(PlantedBug::kSegmentNameNotSynced)) {
    KVORUM_RETURN_IF_ERROR(options_.env->SyncDirectory(directory_));
  }
  ++sequence_;
  locks_.push_back({first_index, std::move(segment.lock)});
  KVORUM_LOG(*options_.logger, kInfo, "created a new WAL segment", {"path", path});
  return absl::OkStatus();
}

// The new segment continues the checksum chain, and its entries replace their earlier copies, so the log
// reads the same with and without the old segments.
absl::Status WalImpl::DoRewrite(const SnapshotRecord& start, const raft::Storage& log) {
  constexpr uint64_t kStepBytes = 4 << 20;
  KVORUM_ASSIGN_OR_RETURN(NewSegment next, BeginSegment());
  // After a failure, the disk may need that room for the next start.
  const absl::Cleanup remove = [this, path = next.path] { options_.env->RemoveFile(path).IgnoreError(); };
  AddSnapshot(start);
  for (raft::Index index = start.index + 1; index <= log.LastIndex();) {
    KVORUM_ASSIGN_OR_RETURN(const std::vector<raft::Entry> entries,
                            log.Entries(index, log.LastIndex() + 1, kStepBytes));
    KVORUM_CHECK(!entries.empty() && entries.front().index == index, "no entry {} to rewrite", index);
    for (const raft::Entry& entry : entries) encoder_.AddEntry(entry);
    KVORUM_RETURN_IF_ERROR(Flush());
    index = index + entries.size();
  }
  // The old segments are about to be removed.
  KVORUM_CHECK(log.LastIndex() >= hard_state_.commit, "a rewritten log ends at {}, before commit {}",
               log.LastIndex(), hard_state_.commit);
  KVORUM_RETURN_IF_ERROR(NameSegment(std::move(next), start.index));
  while (locks_.size() > 1) locks_.pop_front();
  KVORUM_ASSIGN_OR_RETURN(std::vector<Segment> old, ListSegments(*options_.env, directory_, NullLogger()));
  old.pop_back();
  for (const Segment& segment : old) {
    KVORUM_RETURN_IF_ERROR(options_.env->RemoveFile(PathOf(directory_, segment.name)));
    KVORUM_RETURN_IF_ERROR(options_.env->SyncDirectory(directory_));  // a crash must leave no gap
  }
  return absl::OkStatus();
}

absl::Status KeepBrokenCopy(const std::string& path, const LogContents& contents, const Options& options) {
  KVORUM_ASSIGN_OR_RETURN(const uint64_t used, FindUsedEnd(*options.env, path, 0));
  KVORUM_ASSIGN_OR_RETURN(auto copy,
                          options.env->OpenForWriting(path + ".broken", Env::Create::kTruncate, 0600));
  for (uint64_t at = 0; at < used; at += SegmentWindow::kBytes) {
    std::string piece;
    KVORUM_RETURN_IF_ERROR(
        options.env->ReadRange(path, at, std::min(SegmentWindow::kBytes, used - at), &piece));
    KVORUM_RETURN_IF_ERROR(copy->Append(piece));
  }
  KVORUM_RETURN_IF_ERROR(copy->Truncate(contents.size));  // the zeros take no room
  return copy->Sync();
}

/// Takes what an unfinished write left off the last segment; a copy of the file as it was becomes `.broken`.
absl::Status Repair(const std::string& path, const LogContents& contents, const Options& options) {
  KVORUM_LOG(*options.logger, kInfo, "repairing", {"path", path});
  // The write may have failed because the disk is full. The copy is only for diagnosis.
  if (const absl::Status kept = KeepBrokenCopy(path, contents, options); !kept.ok()) {
    options.env->RemoveFile(path + ".broken").IgnoreError();
    KVORUM_LOG(*options.logger, kWarn, "cannot keep a copy of the torn WAL segment", {"error", kept});
  }
  KVORUM_ASSIGN_OR_RETURN(auto file, options.env->OpenForWriting(path, Env::Create::kNever, 0600));
  KVORUM_RETURN_IF_ERROR(file->Truncate(contents.end));
  KVORUM_RETURN_IF_ERROR(file->Sync());
  KVORUM_LOG(*options.logger, kInfo, "repaired", {"path", path}, {"error", "unexpected EOF"},
             {"offset", contents.end});
  return absl::OkStatus();
}

/// The previous process may have ended before it synced the records after the last sync mark, or because that
/// sync failed. Linux then shows these records from its page cache, but never writes them. They are therefore
/// written again, before the member counts on them.
absl::Status RewriteUnsynced(const std::string& path, const LogContents& contents, const Options& options,
                             WritableFile& file) {
  if (options.unsafe_no_fsync || contents.end == 0) return absl::OkStatus();
  std::string records;
  KVORUM_RETURN_IF_ERROR(
      options.env->ReadRange(path, contents.last_mark, contents.end - contents.last_mark, &records));
  // The cache may have dropped the pages since they were first read.
  RecordReader reader(records, path, RecordReader::Place::kEarlier, 0);
  for (Record record;
       reader.Next(&record).value_or(RecordReader::Outcome::kEnd) == RecordReader::Outcome::kRecord;) {
  }
  if (contents.last_mark + reader.offset() != contents.end)
    return absl::InternalError(fmt::format("wal: the end of {} has changed while it was being read", path));
  KVORUM_RETURN_IF_ERROR(file.Seek(contents.last_mark));
  KVORUM_RETURN_IF_ERROR(file.Append(records));
  return file.Sync();
}

/// The last segment, ready for the next record, with zeros behind it.
absl::StatusOr<std::unique_ptr<WritableFile>> OpenTail(const std::string& path, const LogContents& contents,
                                                       const Options& options) {
  KVORUM_ASSIGN_OR_RETURN(auto file, options.env->OpenForWriting(path, Env::Create::kNever, 0600));
  if (!contents.clean_after_end) KVORUM_RETURN_IF_ERROR(file->Truncate(contents.end));
  KVORUM_RETURN_IF_ERROR(file->Allocate(std::max(contents.size, options.segment_size_bytes)));
  KVORUM_RETURN_IF_ERROR(RewriteUnsynced(path, contents, options, *file));
  KVORUM_RETURN_IF_ERROR(file->Seek(contents.end));
  return file;
}

absl::StatusOr<Tail> WriteFirstSegment(const std::string& path, const Metadata& metadata,
                                       const Options& options) {
  Tail tail;
  KVORUM_ASSIGN_OR_RETURN(tail.file, options.env->OpenForWriting(path, Env::Create::kTruncate, 0600));
  KVORUM_RETURN_IF_ERROR(tail.file->Allocate(options.segment_size_bytes));

  tail.encoded_metadata = EncodeMetadata(metadata);
  FrameEncoder encoder(0);
  encoder.AddCrc();
  encoder.AddMetadata(tail.encoded_metadata);
  encoder.AddSnapshot(SnapshotRecord());
  KVORUM_RETURN_IF_ERROR(tail.file->Append(encoder.Pieces()));
  KVORUM_RETURN_IF_ERROR(tail.file->Sync());
  tail.crc = encoder.crc();
  return tail;
}

absl::Status CheckHasNoLog(Env& env, const std::string& directory) {
  KVORUM_ASSIGN_OR_RETURN(const bool exists, Exists(env, directory));
  return exists ? absl::AlreadyExistsError(fmt::format("wal: {}: file already exists", directory))
                : absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Wal>> Wal::Create(const std::string& directory_path, const Metadata& metadata,
                                                 const Options& options) {
  Env& env = *options.env;
  const std::string directory = WithoutTrailingSlashes(directory_path);
  KVORUM_RETURN_IF_ERROR(CheckHasNoLog(env, directory));
  KVORUM_RETURN_IF_ERROR(env.CreateDirectories(directory, 0700));
  // The segment gets its name when it is whole. The lock follows the file.
  const std::string unfinished = PathOf(directory, "0.tmp");
  const std::string path = PathOf(directory, SegmentName(0, raft::Index(0)));
  KVORUM_ASSIGN_OR_RETURN(std::unique_ptr<FileLock> lock, env.LockFile(unfinished));
  KVORUM_RETURN_IF_ERROR(CheckHasNoLog(env, directory));  // another process may have been quicker
  absl::Cleanup remove = [&] { env.RemoveFile(unfinished).IgnoreError(); };
  KVORUM_ASSIGN_OR_RETURN(Tail tail, WriteFirstSegment(unfinished, metadata, options));
  KVORUM_RETURN_IF_ERROR(env.Rename(unfinished, path));
  std::move(remove).Cancel();
  if (absl::Status synced = env.SyncDirectory(directory); !synced.ok()) {
    // Nothing may be written to a log whose name can still get lost.
    env.RemoveFile(path).IgnoreError();
    return synced;
  }
  std::deque<LockedSegment> locks;
  locks.push_back({raft::Index(0), std::move(lock)});
  return std::make_unique<WalImpl>(directory, options, std::move(tail), std::move(locks));
}

absl::StatusOr<Wal::Opened> Wal::Open(const std::string& directory_path, const SnapshotRecord& start,
                                      const Options& options, EntryData data) {
  Env& env = *options.env;
  const std::string directory = WithoutTrailingSlashes(directory_path);
  KVORUM_ASSIGN_OR_RETURN(std::vector<Segment> all, ListSegments(env, directory, *options.logger));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Segment> segments, SelectSegments(std::move(all), start.index));
  std::deque<LockedSegment> locks;
  for (const Segment& segment : segments) {
    KVORUM_ASSIGN_OR_RETURN(auto lock, env.LockFile(PathOf(directory, segment.name)));
    locks.push_back({segment.index, std::move(lock)});
  }
  KVORUM_ASSIGN_OR_RETURN(LogContents contents,
                          ReadSegments(env, directory, segments, start, Collect::kEverything, data));
  KVORUM_RETURN_IF_ERROR(CheckHasSnapshot(contents, start));
  if (!contents.metadata) return absl::DataLossError(fmt::format("wal: no metadata in {}", directory));

  Opened opened;
  KVORUM_ASSIGN_OR_RETURN(opened.recovered.metadata, DecodeMetadata(*contents.metadata));
  opened.recovered.hard_state = contents.hard_state;
  opened.recovered.entries = std::move(contents.entries);
  opened.recovered.locations = std::move(contents.locations);

  const std::string path = PathOf(directory, segments.back().name);
  if (contents.torn) KVORUM_RETURN_IF_ERROR(Repair(path, contents, options));
  Tail tail;
  KVORUM_ASSIGN_OR_RETURN(tail.file, OpenTail(path, contents, options));
  tail.encoded_metadata = *std::move(contents.metadata);
  tail.hard_state = contents.hard_state;
  tail.last_index = contents.last_index;
  tail.crc = contents.crc;
  tail.sequence = segments.back().sequence;
  auto wal = std::make_unique<WalImpl>(directory, options, std::move(tail), std::move(locks));
  if (contents.end == 0) wal->AddSegmentHead();
  opened.wal = std::move(wal);
  return opened;
}

absl::StatusOr<Recovered> ReadOnly(const std::string& directory, const SnapshotRecord& start,
                                   const Options& options, EntryData data) {
  KVORUM_ASSIGN_OR_RETURN(std::vector<Segment> all, ListSegments(*options.env, directory, *options.logger));
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Segment> segments, SelectSegments(std::move(all), start.index));
  KVORUM_ASSIGN_OR_RETURN(LogContents contents,
                          ReadSegments(*options.env, directory, segments, start, Collect::kEverything, data));
  KVORUM_RETURN_IF_ERROR(CheckHasSnapshot(contents, start));
  if (!contents.metadata) return absl::DataLossError(fmt::format("wal: no metadata in {}", directory));
  Recovered recovered;
  KVORUM_ASSIGN_OR_RETURN(recovered.metadata, DecodeMetadata(*contents.metadata));
  recovered.hard_state = contents.hard_state;
  recovered.entries = std::move(contents.entries);
  recovered.locations = std::move(contents.locations);
  return recovered;
}

absl::StatusOr<std::vector<SnapshotRecord>> ValidSnapshots(const std::string& directory,
                                                           const Options& options) {
  KVORUM_ASSIGN_OR_RETURN(const std::vector<Segment> segments,
                          ListSegments(*options.env, directory, *options.logger));
  absl::Status damage;
  for (std::span<const Segment> rest = segments; !rest.empty(); rest = rest.subspan(1)) {
    absl::StatusOr<LogContents> contents =
        ReadSegments(*options.env, directory, rest, SnapshotRecord(), Collect::kNoEntries);
    if (CallsForRepair(contents.status())) {
      damage = contents.status();
      continue;
    }
    KVORUM_RETURN_IF_ERROR(contents.status());
    std::erase_if(contents->snapshots, [&](const SnapshotRecord& snapshot) {
      return snapshot.index > contents->hard_state.commit ||
             (!damage.ok() && snapshot.index < rest.front().index);
    });
    if (!damage.ok() && contents->snapshots.empty()) break;
    if (!damage.ok()) {
      KVORUM_LOG(*options.logger, kWarn, "ignoring a corrupt part of the WAL that is no longer needed",
                 {"error", damage});
    }
    return std::move(contents->snapshots);
  }
  return damage;
}

}  // namespace kvorum::wal
