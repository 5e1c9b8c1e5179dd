#include "restore/point.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "apply/revision_times.h"
#include "archive/moments.h"
#include "backend/backend_format.h"
#include "backend/database_builder.h"
#include "backend/lmdb_backend.h"
#include "base/status.h"
#include "bbolt/bbolt.h"
#include "bootstrap/bootstrap.h"
#include "config/time_text.h"
#include "fmt/format.h"
#include "restore/snapshot_file.h"
#include "restore/wait.h"
#include "snap/snapshotter.h"

namespace kvorum::restore {
namespace {

using backend::LmdbOptions;

/// What may wait for the disk while more is unpacked.
constexpr uint64_t kBufferBytes = 256 << 20;
/// An archive is listed so many times if what was listed is gone when it is read.
constexpr int kMostListings = 3;

int64_t NowSeconds() { return absl::ToUnixSeconds(absl::FromChrono(SystemClock().WallNow())); }

/// A database to begin with, outside of an archive.
struct Start {
  std::unique_ptr<backend::ReadView> view;
  backend::AppliedPosition position;
  uint64_t file_bytes = 0;
  std::vector<raft::Entry> rest{};  ///< the log behind it
  std::string moments{};            ///< the file, if this is the only member
};

class Rebuilder {
 public:
  Rebuilder(const Source& source, const Wanted& wanted, const std::string& directory, Env& env,
            Logger& logger)
      : source_(source),
        wanted_(wanted),
        directory_(directory),
        env_(env),
        logger_(logger),
        goal_(wanted.goal) {}

  absl::Status Run(absl::FunctionRef<absl::Status(backend::Backend&, const Reached&)> use) {
    KVORUM_RETURN_IF_ERROR(Open());
    Reached reached;
    reached.cluster = beginning_.cluster;
    const auto history = wanted_.history_since ? archive::History::kKeep : archive::History::kCompact;
    KVORUM_ASSIGN_OR_RETURN(static_cast<archive::Rebuilt&>(reached),
                            archive::Replay(*database_, std::move(beginning_), goal_, history));
    const std::chrono::seconds time(apply::TimeOf(reached.times, reached.revision).value_or(0));
    KVORUM_LOG(logger_, kInfo, "reached the requested point", {"revision", reached.revision},
               {"log-index", reached.position.index},
               {"last-change", time.count() == 0 ? "not known" : config::TimeTextWithZone(WallTime(time))});
    KVORUM_RETURN_IF_ERROR(use(*database_, reached));
    return database_->Close();
  }

 private:
  absl::Status Open() {
    const std::string& place = source_.place;
    if (place.find("://") != std::string::npos) return OpenArchive();
    KVORUM_ASSIGN_OR_RETURN(const bool exists, env_.Exists(place));
    KVORUM_ASSIGN_OR_RETURN(const bool is_directory, env_.Exists(place + "/member"));
    const bool is_file = exists && !env_.ListDirectory(place).ok();
    if (!is_directory && !is_file) return OpenArchive();
    if (!source_.timeline.empty() || !source_.key_file.empty())
      return absl::InvalidArgumentError(
          fmt::format("{} is no archive: it has no timelines and no keys", place));
    KVORUM_ASSIGN_OR_RETURN(Start start, is_file ? OpenFile() : OpenDirectory());
    return BeginWith(std::move(start));
  }

  absl::Status OpenDatabase(uint64_t bytes) {
    KVORUM_ASSIGN_OR_RETURN(database_,
                            backend::OpenLmdbBackend({.directory = directory_,
                                                      .batch_limit_writes = UINT64_MAX,
                                                      .buffer_limit_bytes = kBufferBytes,
                                                      .map_size_bytes = LmdbOptions::MapSizeFor(bytes),
                                                      .replace_step_bytes = LmdbOptions::kQuickStepBytes,
                                                      .durable_at_close = true,
                                                      .compression = wanted_.compression,
                                                      .logger = &logger_}));
    return absl::OkStatus();
  }

  /// The name of the one that is wanted; empty: the usual one.
  std::string TimelineAmong(const std::vector<archive::Catalog>& timelines) {
    if (!source_.timeline.empty() || !wanted_.timeline_at || timelines.size() == 1) return source_.timeline;
    KVORUM_LOG(logger_, kWarn, "only one timeline is read; `list` shows the others");
    const auto point =
        archive::FindPoint(*target_, timelines, "", {.unix_seconds = wanted_.timeline_at}, NowSeconds());
    return point.ok() ? point->timeline.catalog.timeline.Name() : "";
  }

  absl::StatusOr<archive::Point> FindPoint() {
    std::optional<std::string> name;
    for (int listings = 0, waits = 0;;) {
      KVORUM_ASSIGN_OR_RETURN(std::vector<archive::Catalog> timelines,
                              archive::FindCluster(*target_, source_.cluster));
      if (!name) name = TimelineAmong(timelines);
      absl::StatusOr<archive::Point> point =
          archive::FindPoint(*target_, std::move(timelines), *name, goal_, NowSeconds());
      if (absl::IsAborted(point.status())) {
        if (waits++ == 0) KVORUM_LOG(logger_, kInfo, "waiting for the archive to reach that time");
        absl::SleepFor(absl::Seconds(1));
      } else if (!absl::IsNotFound(point.status()) || ++listings == kMostListings) {
        return point;
      }
    }
  }

  absl::Status OpenArchive() {
    KVORUM_ASSIGN_OR_RETURN(target_, archive::OpenTarget(source_.place, source_.key_file, &env_));
    KVORUM_ASSIGN_OR_RETURN(archive::Point point, FindPoint());
    const archive::Catalog& catalog = point.timeline.catalog;
    KVORUM_LOG(logger_, kInfo, "reading the archive", LogField::Id("cluster-id", catalog.cluster.value()),
               {"timeline", catalog.timeline.Name()});
    if (point.has_old_times) {
      KVORUM_LOG(logger_, kWarn,
                 "these times are of an earlier release: they say when one member applied a change, which is "
                 "too late "
                 "if it lagged. Check the result, or use --to-revision");
    }
    goal_ = point.goal;
    if (const std::optional<archive::Goal>& since = wanted_.history_since) {
      const auto is_earlier = [&since](const archive::BaseCopy& base) {
        return since->revision ? base.at.revision < since->revision
                               : base.at.unix_ms / 1000 < since->unix_seconds;
      };
      // The oldest if none is.
      point.bases.erase(point.bases.begin(),
                        std::find_if(point.bases.begin(), point.bases.end() - 1, is_earlier));
    }
    KVORUM_ASSIGN_OR_RETURN(
        beginning_, archive::BeginningOf(*target_, point, logger_,
                                         [this](const archive::BaseInfo& base) { return Fill(base); }));
    return absl::OkStatus();
  }

  absl::Status Fill(const archive::BaseInfo& base) {
    KVORUM_RETURN_IF_ERROR(env_.RemoveTree(directory_));
    KVORUM_RETURN_IF_ERROR(env_.CreateDirectories(directory_));
    KVORUM_ASSIGN_OR_RETURN(
        auto builder, backend::DatabaseBuilder::Create(directory_, LmdbOptions::MapSizeFor(base.record_bytes),
                                                       LmdbOptions::kQuickStepBytes, wanted_.compression));
    KVORUM_RETURN_IF_ERROR(archive::ReadRecords(
        *target_, base.copy,
        [&builder](backend::Bucket bucket, std::string_view key, std::string_view value) {
          return builder->Put(bucket, key, value);
        }));
    KVORUM_RETURN_IF_ERROR(
        builder->Finish({.index = base.tip.link.index, .term = base.tip.link.term}).status());
    builder.reset();
    return OpenDatabase(base.record_bytes);
  }

  absl::StatusOr<Start> OpenEtcdDatabase(const std::string& path) {
    Start start;
    KVORUM_ASSIGN_OR_RETURN(start.view, bbolt::OpenFile(path, &logger_));
    KVORUM_ASSIGN_OR_RETURN(start.position, bbolt::PositionOf(*start.view));
    KVORUM_ASSIGN_OR_RETURN(start.file_bytes, env_.FileSize(path));
    return start;
  }

  absl::StatusOr<Start> OpenFile() {
    KVORUM_RETURN_IF_ERROR(CheckSumIfAny(env_, source_.place, logger_));
    KVORUM_ASSIGN_OR_RETURN(Start start, OpenEtcdDatabase(source_.place));
    // A file says who is in its cluster, and nothing else that a log's snapshot does.
    beginning_.log = std::make_unique<raft::MemoryStorage>();
    if (start.position.index > 0) {
      KVORUM_RETURN_IF_ERROR(beginning_.log->ApplySnapshot(
          {.data = {},
           .metadata = {.conf_state = {},
                        .index = raft::Index(start.position.index),
                        .term = raft::Term(std::max<uint64_t>(start.position.term, 1))}}));
    }
    return start;
  }

  absl::StatusOr<Start> OpenOwnDatabase() {
    const std::string& directory = prepared_.layout.backend_dir;
    KVORUM_ASSIGN_OR_RETURN(const uint64_t bytes,
                            env_.FileSize(fmt::format("{}/{}", directory, backend::kDataFile)));
    KVORUM_ASSIGN_OR_RETURN(own_, backend::OpenLmdbBackend({.directory = directory,
                                                            .map_size_bytes = LmdbOptions::MapSizeFor(bytes),
                                                            .logger = &logger_}));
    return Start{.view = own_->NewReadView(), .position = own_->applied(), .file_bytes = bytes};
  }

  absl::StatusOr<Start> OpenDirectory() {
    bootstrap::Options restart;
    restart.data_dir = source_.place;
    restart.wal = {.env = &env_, .logger = &logger_};
    KVORUM_ASSIGN_OR_RETURN(prepared_, bootstrap::Prepare(restart));
    const std::string of_etcd = fmt::format("{}/{}", prepared_.layout.snap_dir, snap::kEtcdDatabaseName);
    KVORUM_ASSIGN_OR_RETURN(const bool is_etcds, env_.Exists(of_etcd));
    KVORUM_ASSIGN_OR_RETURN(Start start, is_etcds ? OpenEtcdDatabase(of_etcd) : OpenOwnDatabase());
    beginning_.cluster = prepared_.start.cluster_id;
    beginning_.member = prepared_.start.id;
    beginning_.log = std::move(prepared_.start.log);
    KVORUM_ASSIGN_OR_RETURN(start.rest, EntriesAfter(*beginning_.log, start.position.index));
    size_t members = 0;
    KVORUM_RETURN_IF_ERROR(
        start.view->Scan(backend::Bucket::kMembers, {}, {},
                         [&members](std::string_view, std::string_view) { return ++members > 0; }));
    if (members == 1) start.moments = prepared_.layout.member_dir + "/moments";
    return start;
  }

  /// A member notes late that an entry is committed, so after a crash the last acknowledged writes lie behind
  /// its commit index.
  absl::StatusOr<std::vector<raft::Entry>> EntriesAfter(const raft::MemoryStorage& log, uint64_t index) {
    KVORUM_ASSIGN_OR_RETURN(const raft::Storage::InitialState state, log.GetInitialState());
    const raft::Index begin = std::max(raft::Index(index + 1), log.FirstIndex());
    if (begin > log.LastIndex()) return std::vector<raft::Entry>();
    if (state.hard_state.commit < log.LastIndex()) {
      KVORUM_LOG(
          logger_, kWarn,
          "the log ends with writes that may or may not have been acknowledged; --to-index leaves them out",
          {"certain-up-to-index", std::max(index, state.hard_state.commit.value())},
          {"last-index", log.LastIndex().value()});
    }
    return log.Entries(begin, log.LastIndex() + 1, raft::kNoLimit);
  }

  absl::Status BeginWith(Start start) {
    if (goal_.index && *goal_.index < start.position.index) {
      return absl::OutOfRangeError(fmt::format(
          "the database is already at log entry {}: to go further back, use --to-revision or --to-time",
          start.position.index));
    }
    KVORUM_ASSIGN_OR_RETURN(const int64_t revision, archive::RevisionOf(*start.view));
    KVORUM_ASSIGN_OR_RETURN(
        const apply::RevisionTimes::Stored times,
        apply::RevisionTimes::Read(*start.view, start.position, revision, beginning_.log.get()));
    archive::LogPart rest{.entries = std::move(start.rest), .marks = {}};
    if (!rest.entries.empty()) {
      const uint64_t before = rest.entries.front().index.value() - 1;
      archive::Tip tip{
          .link = {.index = before, .term = times.clock.term, .unix_seconds = times.clock.unix_seconds},
          .at = {.index = before,
                 .unix_ms = times.stamps.empty() ? 0 : times.stamps.back().unix_seconds * 1000}};
      rest.marks = archive::Continue(&tip, archive::ToChunks(rest.entries), 0).marks;
    }
    if (!goal_.index && !goal_.revision && goal_.unix_seconds)
      KVORUM_RETURN_IF_ERROR(FindTime(times.stamps, rest, start.moments));
    if (!goal_.index && goal_.revision && *goal_.revision < revision) {
      KVORUM_ASSIGN_OR_RETURN(start.view, archive::CutBack(std::move(start.view), *goal_.revision));
    }
    beginning_.next = [rest = std::move(rest)]() mutable -> std::optional<archive::LogPart> {
      if (rest.entries.empty()) return std::nullopt;
      return std::exchange(rest, {});
    };
    KVORUM_RETURN_IF_ERROR(OpenDatabase(start.file_bytes));
    return WaitFor(
        [&](Done done) { database_->Replace(std::move(start.view), start.position, std::move(done)); });
  }

  /// The database tells times by revision, and the log behind it by index.
  absl::Status FindTime(std::vector<apply::Stamp> stamps, const archive::LogPart& rest,
                        const std::string& moments) {
    const int64_t time = *goal_.unix_seconds;
    const size_t of_database = stamps.size();
    uint64_t first = rest.entries.empty() ? 0 : rest.entries.front().index.value();
    for (const archive::Position& mark : rest.marks)
      stamps.push_back({.from = static_cast<int64_t>(std::exchange(first, mark.index + 1)),
                        .unix_seconds = mark.unix_ms / 1000});
    const apply::TimeFound found = apply::FindTime(stamps, time, NowSeconds());
    if (!found.last && !moments.empty()) {
      const absl::StatusOr<int64_t> noted =
          archive::Moments(&env_, moments, &logger_).RevisionAt(time, NowSeconds());
      if (noted.value_or(INT64_MAX) != INT64_MAX) goal_.revision = *noted;
      if (noted.ok()) return absl::OkStatus();
    }
    if (!found.last || !found.is_certain())
      return absl::OutOfRangeError(
          fmt::format("{} has no record of that time: use --to-revision", source_.place));
    if (found.next < of_database) {
      goal_.revision = stamps[found.next].from - 1;
    } else if (found.next < stamps.size()) {
      goal_.index = stamps[found.next].from - 1;
    } else if (time > stamps.back().unix_seconds) {  // the cluster may have gone on
      return absl::OutOfRangeError(fmt::format(
          "the last change in {} is of {}; it may lack later ones. To restore its end, leave the time out",
          source_.place, archive::UtcText(stamps.back().unix_seconds)));
    }
    return absl::OkStatus();
  }

  const Source& source_;
  const Wanted& wanted_;
  const std::string& directory_;
  Env& env_;
  Logger& logger_;
  archive::Goal goal_;
  std::unique_ptr<archive::Target> target_;
  bootstrap::Prepared prepared_;
  std::unique_ptr<backend::Backend> own_;  ///< of a data directory
  archive::Beginning beginning_;
  std::unique_ptr<backend::Backend> database_;
};

}  // namespace

absl::Status RebuildPoint(const Source& source, const Wanted& wanted, const std::string& directory, Env& env,
                          Logger& logger,
                          absl::FunctionRef<absl::Status(backend::Backend&, const Reached&)> use) {
  return Rebuilder(source, wanted, directory, env, logger).Run(use);
}

}  // namespace kvorum::restore
