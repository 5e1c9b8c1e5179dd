#include "operations/restore/point.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "base/config/time_text.h"
#include "base/hex.h"
#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/moments.h"
#include "operations/archive/writer/later_writes.h"
#include "operations/restore/snapshot_file.h"
#include "operations/restore/without_history.h"
#include "store/apply/revision_times.h"
#include "store/backend/compression_choice.h"
#include "store/backend/database_file.h"
#include "store/mvcc/stored_revision.h"

namespace kvorum::restore {
namespace {

/// How many times to list an archive if listed objects disappear before they are read.
constexpr int kMaxListings = 3;

class Rebuilder {
 public:
  Rebuilder(const Source& source, const RebuildOptions& options, const std::string& directory,
            const Ports& ports)
      : source_(source),
        options_(options),
        directory_(directory),
        ports_(ports),
        logger_(ports.logger),
        goal_(options.goal) {}

  absl::Status Run(absl::FunctionRef<absl::Status(backend::Backend&, const RebuiltPoint&)> use) {
    KVORUM_ASSIGN_OR_RETURN(const SourceKind kind, KindOf(ports_.env, source_.place));
    if (options_.salvage && kind == SourceKind::kArchive)
      return absl::InvalidArgumentError(
          fmt::format("{} is neither a data directory nor a database file", source_.place));
    KVORUM_ASSIGN_OR_RETURN(const RebuiltPoint reached,
                            kind == SourceKind::kArchive ? FromArchive() : FromStored(kind));
    if (!reached.uncertain_v2_writes.empty()) KVORUM_LOG(logger_, kWarn, reached.uncertain_v2_writes);
    const std::chrono::seconds time(apply::TimeOf(reached.times, reached.revision).value_or(0));
    KVORUM_LOG(logger_, kInfo, "reached the requested point", {"revision", reached.revision},
               {"log-index", reached.position.index},
               {"last-change", time.count() == 0 ? "unknown" : config::TimeTextWithZone(WallTime(time))});
    KVORUM_RETURN_IF_ERROR(use(*database_, reached));
    return database_->Close();
  }

 private:
  int64_t NowSeconds() const { return ports_.clock.WallNow().time_since_epoch() / std::chrono::seconds(1); }

  DatabaseFactory::Order OrderFor(backend::AppliedPosition position, uint64_t bytes,
                                  bool was_compressed) const {
    return {.directory = directory_,
            .position = position,
            .bytes = bytes,
            .compression = backend::ShouldCompress(
                {.requested = options_.compression, .was_compressed = was_compressed}),
            .logger = &logger_};
  }

  absl::StatusOr<RebuiltPoint> Replay(archive::ReplayStart replay_start) {
    RebuiltPoint reached;
    reached.cluster = replay_start.cluster;
    KVORUM_ASSIGN_OR_RETURN(
        static_cast<archive::Rebuilt&>(reached),
        archive::Replay(*database_, std::move(replay_start), goal_, options_.changes, source_.flags));
    return reached;
  }

  // ---- An archive.

  absl::StatusOr<RebuiltPoint> FromArchive() {
    KVORUM_ASSIGN_OR_RETURN(target_, ports_.open_archive(source_.place, source_.key_file, &ports_.env));
    for (int listings = 1;; ++listings) {
      KVORUM_ASSIGN_OR_RETURN(const archive::Point point, FindPoint());
      absl::StatusOr<RebuiltPoint> reached = FromPoint(point);
      if (reached.ok() && options_.needs_clear_intent) {
        KVORUM_ASSIGN_OR_RETURN(reached->archived_revision, archive::HighestRevision(*target_));
      }
      if (!archive::IsLost(reached.status()) || listings == kMaxListings ||
          !archive::WasPruned(*target_, point.timeline.catalog, point.bases.front().at.index).value_or(false))
        return reached;
    }
  }

  /// Returns the name of the timeline to read; empty for the default.
  std::string TimelineAmong(const std::vector<archive::Catalog>& timelines) {
    if (!source_.timeline.empty() || !options_.timeline_at || timelines.size() == 1) return source_.timeline;
    KVORUM_LOG(logger_, kWarn,
               "the archive has several timelines, and only one is read; `kvorumutl list` shows them all");
    const auto point =
        archive::FindPoint(*target_, timelines, "", {.unix_seconds = options_.timeline_at}, NowSeconds());
    return point.ok() ? point->timeline.catalog.timeline.Name() : "";
  }

  absl::StatusOr<archive::Point> FindPoint() {
    std::optional<std::string> name;
    for (int listings = 0, waits = 0;;) {
      KVORUM_ASSIGN_OR_RETURN(std::vector<archive::Catalog> timelines,
                              archive::FindCluster(*target_, source_.cluster, source_.flags));
      if (!name) name = TimelineAmong(timelines);
      absl::StatusOr<archive::Point> point = archive::FindPoint(*target_, std::move(timelines), *name,
                                                                options_.goal, NowSeconds(), source_.flags);
      if (absl::IsAborted(point.status()) && ports_.may_wait) {
        if (waits++ == 0) KVORUM_LOG(logger_, kInfo, "waiting for the archive to reach the requested time");
        absl::SleepFor(absl::Seconds(1));
      } else if (!absl::IsNotFound(point.status()) || ++listings == kMaxListings) {
        return point;
      }
    }
  }

  absl::StatusOr<RebuiltPoint> FromPoint(archive::Point point) {
    const archive::Catalog& catalog = point.timeline.catalog;
    KVORUM_LOG(logger_, kInfo, "reading the archive", LogField::Id("cluster-id", catalog.cluster.value()),
               {"timeline", catalog.timeline.Name()});
    if (point.needs_choice && options_.needs_clear_intent) return absl::InvalidArgumentError(point.warning);
    if (!point.warning.empty()) KVORUM_LOG(logger_, kWarn, point.warning);
    if (point.has_old_times) {
      KVORUM_LOG(logger_, kWarn,
                 "these timestamps were recorded by an earlier release: they show when one member applied a "
                 "change, which is too late if that member lagged. Check the result, or specify a revision");
    }
    goal_ = point.goal;
    if (options_.changes != nullptr) {
      const auto is_earlier = [&since = options_.changes->options().first](const archive::BaseBackup& base) {
        return since.revision ? base.at.revision < since.revision
                              : base.at.unix_ms / 1000 < since.unix_seconds;
      };
      // Keep the oldest base backup if none is early enough.
      point.bases.erase(point.bases.begin(),
                        std::find_if(point.bases.begin(), point.bases.end() - 1, is_earlier));
    }
    KVORUM_ASSIGN_OR_RETURN(
        archive::ReplayStart replay_start,
        archive::PrepareReplay(*target_, point, logger_,
                               [this](const archive::BaseInfo& base) { return Fill(base); }));
    return Replay(std::move(replay_start));
  }

  absl::Status Fill(const archive::BaseInfo& base) {
    database_.reset();
    KVORUM_ASSIGN_OR_RETURN(
        const bool was_compressed,
        options_.compression ? false : archive::IsOfCompressedDatabase(*target_, base.copy));
    KVORUM_ASSIGN_OR_RETURN(
        database_,
        ports_.databases.OfRecords(OrderFor({.index = base.tip.link.index, .term = base.tip.link.term},
                                            base.record_bytes, was_compressed),
                                   [&](backend::RecordDecoder::Take take) {
                                     return archive::ReadRecords(*target_, base.copy, take);
                                   }));
    return absl::OkStatus();
  }

  // ---- A file, or a data directory.

  absl::StatusOr<Stored> Open(SourceKind kind) {
    const std::string& place = source_.place;
    if (!source_.timeline.empty() || !source_.key_file.empty())
      return absl::InvalidArgumentError(
          fmt::format("{} is not an archive, so a timeline or a key file cannot be used with it", place));
    if (options_.salvage) {
      if (kind == SourceKind::kFile) return salvage_.emplace().Open(place, /*has_wal=*/false, ports_);
      absl::StatusOr<Stored> stored = OpenDirectory(place, ports_, [this](const std::string& path) {
        return salvage_.emplace().Open(path, /*has_wal=*/true, ports_);
      });
      if (!absl::IsDataLoss(stored.status())) return stored;
      return absl::DataLossError(fmt::format(
          "{}. To salvage the database without the WAL, use {}/member/backend/data.mdb as the source",
          stored.status(), place));
    }
    if (kind == SourceKind::kDirectory) return OpenDirectory(place, ports_);
    // A Kvorum database needs no file checksum, because each record has its own.
    KVORUM_ASSIGN_OR_RETURN(const bool is_kvorum_database, backend::IsDatabaseFile(place));
    if (!is_kvorum_database) KVORUM_RETURN_IF_ERROR(CheckSumIfAny(ports_.env, place, logger_));
    return OpenFile(place, ports_);
  }

  /// Returns the entries after `index`, including uncommitted ones. A member persists its commit index late,
  /// so after a crash the last acknowledged writes lie beyond that index.
  absl::StatusOr<std::vector<raft::Entry>> EntriesAfter(const raft::MemoryStorage& log, uint64_t index) {
    KVORUM_ASSIGN_OR_RETURN(const raft::Storage::InitialState state, log.GetInitialState());
    const raft::Index begin = std::max(raft::Index(index + 1), log.FirstIndex());
    if (begin > log.LastIndex()) return std::vector<raft::Entry>();
    if (state.hard_state.commit < log.LastIndex()) {
      KVORUM_LOG(
          logger_, kWarn,
          fmt::format(
              "the WAL ends with writes that may or may not have been acknowledged; use {} to exclude them",
              source_.flags.index),
          {"certain-up-to-index", std::max(index, state.hard_state.commit.value())},
          {"last-index", log.LastIndex().value()});
    }
    return log.Entries(begin, log.LastIndex() + 1, raft::kNoLimit);
  }

  absl::Status CheckCluster(const Stored& start) const {
    if (source_.cluster.empty() || ParseHex(source_.cluster) == start.cluster.value())
      return absl::OkStatus();
    return absl::InvalidArgumentError(
        start.cluster == ClusterId(0) ? fmt::format("{} contains no cluster ID, so {} cannot be used with it",
                                                    source_.place, source_.flags.cluster)
                                      : fmt::format("{} belongs to cluster {:x}, not to {}", source_.place,
                                                    start.cluster.value(), source_.cluster));
  }

  absl::StatusOr<RebuiltPoint> FromStored(SourceKind kind) {
    KVORUM_ASSIGN_OR_RETURN(Stored start, Open(kind));
    KVORUM_RETURN_IF_ERROR(CheckCluster(start));
    if (goal_.index && *goal_.index < start.position.index) {
      return absl::OutOfRangeError(
          fmt::format("the database is already at log entry {}: to go further back, use {} or a time",
                      start.position.index, source_.flags.revision));
    }
    KVORUM_ASSIGN_OR_RETURN(const int64_t revision, mvcc::StoredRevision(*start.view));
    KVORUM_ASSIGN_OR_RETURN(
        const apply::RevisionTimes::Stored times,
        apply::RevisionTimes::Read(*start.view, start.position, revision, start.log.get()));
    archive::LogPart rest;
    KVORUM_ASSIGN_OR_RETURN(rest.entries, EntriesAfter(*start.log, start.position.index));
    if (!rest.entries.empty()) {
      const uint64_t before = rest.entries.front().index.value() - 1;
      archive::Tip tip{
          .link = {.index = before, .term = times.clock.term, .unix_seconds = times.clock.unix_seconds},
          .at = {.index = before,
                 .unix_ms = times.stamps.empty() ? 0 : times.stamps.back().unix_seconds * 1000}};
      rest.marks = archive::Continue(&tip, archive::ToChunks(rest.entries), 0).marks;
    }
    if (!goal_.index && !goal_.revision && goal_.unix_seconds)
      KVORUM_RETURN_IF_ERROR(FindTime(times.stamps, rest, start));
    const bool was_compressed = start.view->is_compressed_file();
    if (salvage_) {
      KVORUM_ASSIGN_OR_RETURN(start.view, salvage_->Assess(std::move(start.view), rest.entries));
    }
    if (!goal_.index && goal_.revision && *goal_.revision < revision) {
      KVORUM_ASSIGN_OR_RETURN(start.view, archive::RewindToRevision(std::move(start.view), *goal_.revision));
    }
    if (options_.may_drop_history && !salvage_) {
      KVORUM_ASSIGN_OR_RETURN(start.view, WithoutHistory(std::move(start.view)));
    }
    KVORUM_ASSIGN_OR_RETURN(
        database_, ports_.databases.OfView(OrderFor(start.position, start.file_bytes, was_compressed),
                                           std::move(start.view)));
    if (salvage_) KVORUM_RETURN_IF_ERROR(salvage_->BeforeReplay(*database_));
    const auto next = [&rest]() -> std::optional<archive::LogPart> {
      if (rest.entries.empty()) return std::nullopt;
      return std::exchange(rest, {});
    };
    std::optional<archive::Moments> moments;
    if (options_.changes != nullptr && !start.member_dir.empty())
      moments.emplace(&ports_.env, start.member_dir + "/moments", &logger_);
    const auto user_of = [&moments](int64_t made) {
      return moments ? moments->OfRevision(made).value_or(archive::Moments::Note()).user : "";
    };
    KVORUM_ASSIGN_OR_RETURN(RebuiltPoint reached, Replay({.cluster = start.cluster,
                                                          .member = start.member,
                                                          .log = std::move(start.log),
                                                          .next = next,
                                                          .user_of = user_of}));
    reached.member = start.member;
    if (salvage_) {
      KVORUM_ASSIGN_OR_RETURN(
          reached.losses, salvage_->AfterReplay(*database_, options_.salvage.value_or(Uncertain::kLeaveOut)));
      if (kind == SourceKind::kFile) {
        reached.losses.affects_current_keys = true;
        reached.losses.others.push_back(fmt::format(
            "the WAL was not read: the v2 keys, and all changes after revision {}, are missing", revision));
      }
    }
    return reached;
  }

  /// Times that an earlier release recorded are used only if the cluster had a single member.
  absl::StatusOr<int64_t> NotedRevisionAt(const Stored& start, int64_t time) {
    size_t members = 0;
    KVORUM_RETURN_IF_ERROR(
        start.view->Scan(backend::Bucket::kMembers, {}, {},
                         [&members](std::string_view, std::string_view) { return ++members > 0; }));
    if (members != 1 || start.member_dir.empty()) return absl::NotFoundError("");
    return archive::Moments(&ports_.env, start.member_dir + "/moments", &logger_)
        .RevisionAt(time, NowSeconds());
  }

  /// Converts the goal's time to a revision or an index. The database records times by revision, and the log
  /// entries after the database record them by index.
  absl::Status FindTime(std::vector<apply::Stamp> stamps, const archive::LogPart& rest, const Stored& start) {
    const int64_t time = *goal_.unix_seconds;
    const size_t of_database = stamps.size();
    uint64_t first = rest.entries.empty() ? 0 : rest.entries.front().index.value();
    for (const archive::Position& mark : rest.marks)
      stamps.push_back({.from = static_cast<int64_t>(std::exchange(first, mark.index + 1)),
                        .unix_seconds = mark.unix_ms / 1000});
    const apply::TimeFound found = apply::FindTime(stamps, time, NowSeconds());
    if (!found.last) {
      const absl::StatusOr<int64_t> noted = NotedRevisionAt(start, time);
      if (noted.value_or(INT64_MAX) != INT64_MAX) goal_.revision = *noted;
      if (noted.ok()) return absl::OkStatus();
    }
    if (!found.last || !found.is_certain())
      return absl::OutOfRangeError(fmt::format("{} has no record of the requested time: use {}",
                                               source_.place, source_.flags.revision));
    if (found.next < of_database) {
      goal_.revision = stamps[found.next].from - 1;
    } else if (found.next < stamps.size()) {
      goal_.index = stamps[found.next].from - 1;
    } else if (time > stamps.back().unix_seconds) {  // the cluster may have had later writes
      return absl::OutOfRangeError(
          fmt::format("the last change in {} was made at {}, and later changes may be missing. To restore "
                      "the latest state, omit the time",
                      source_.place, archive::UtcText(stamps.back().unix_seconds)));
    }
    return absl::OkStatus();
  }

  const Source& source_;
  const RebuildOptions& options_;
  const std::string& directory_;
  const Ports& ports_;
  Logger& logger_;
  archive::Goal goal_;
  std::unique_ptr<archive::Target> target_;
  std::optional<Salvage> salvage_;
  std::shared_ptr<backend::Backend> database_;
};

}  // namespace

absl::Status RebuildPoint(const Source& source, const RebuildOptions& options, const std::string& directory,
                          const Ports& ports,
                          absl::FunctionRef<absl::Status(backend::Backend&, const RebuiltPoint&)> use) {
  return Rebuilder(source, options, directory, ports).Run(use);
}

}  // namespace kvorum::restore
