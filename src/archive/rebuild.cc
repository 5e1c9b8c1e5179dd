#include "archive/rebuild.h"

#include <algorithm>
#include <utility>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "apply/entry_applier.h"
#include "apply/state.h"
#include "archive/base_copy.h"
#include "archive/catalog.h"
#include "archive/pack.h"
#include "archive/piece_reader.h"
#include "archive/read_ahead.h"
#include "backend/backend_format.h"
#include "backend/database_builder.h"
#include "backend/database_file.h"
#include "backend/lmdb_backend.h"
#include "base/status.h"
#include "cluster/cluster.h"
#include "cluster/v2_store_json.h"
#include "fmt/format.h"
#include "proto/archive.pb.h"
#include "raft/codec.h"

namespace kvorum::archive {
namespace {

constexpr size_t kCompactionStep = 100'000;
/// What may wait for the disk while more is unpacked.
constexpr uint64_t kBufferBytes = 256 << 20;

class Observer final : public apply::Observer {
 public:
  void OnCompaction() override { compacting = true; }
  bool compacting = false;
};

absl::Status Fill(backend::Backend& database, std::unique_ptr<backend::ReadView> content,
                  backend::AppliedPosition position) {
  absl::Notification done;
  absl::Status result;
  database.Replace(std::move(content), position, [&](absl::Status status) {
    result = std::move(status);
    done.Notify();
  });
  done.WaitForNotification();
  return result;
}

/// Some member of the cluster, as which the log is applied.
absl::StatusOr<MemberId> AnyMember(backend::Backend& database, const Beginning& beginning) {
  cluster::Cluster members(MemberId(0), beginning.cluster, &database);
  KVORUM_RETURN_IF_ERROR(members.Load());
  if (!members.members().empty()) return members.members().front().id;
  KVORUM_ASSIGN_OR_RETURN(const raft::Snapshot snapshot, beginning.log->GetSnapshot());
  KVORUM_ASSIGN_OR_RETURN(const cluster::Roster roster, cluster::RosterFromV2StoreJson(snapshot.data.view()));
  if (roster.members.empty()) return absl::DataLossError("the state to begin with has no members");
  return roster.members.front().id;
}

/// When the entry was applied.
int64_t TimeOf(const LogPart& part, uint64_t index) {
  const auto mark = std::ranges::lower_bound(part.marks, index, {}, &Position::index);
  return mark == part.marks.end() ? INT64_MAX : mark->unix_ms;
}

std::string TimeText(int64_t unix_ms) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromUnixMillis(unix_ms), absl::UTCTimeZone());
}

/// Applies entries until the goal.
class Replayer {
 public:
  Replayer(apply::State* state, Observer* observer, const Goal& goal)
      : state_(*state), observer_(*observer), goal_(goal), applier_(state) {}

  /// True: the goal was reached, or what comes lies behind it.
  absl::StatusOr<bool> Take(const LogPart& part) {
    for (const raft::Entry& entry : part.entries) {
      const uint64_t index = entry.index.value();
      if (index <= state_.backend().applied().index) continue;
      if (IsThere() || (goal_.unix_ms && TimeOf(part, index) > *goal_.unix_ms)) return true;
      if (index != state_.backend().applied().index + 1) {
        return absl::OutOfRangeError(
            fmt::format("the log has a gap behind entry {}", state_.backend().applied().index));
      }
      KVORUM_RETURN_IF_ERROR(applier_.Apply(entry, [](apply::RequestId) { return false; }).status());
      if (std::exchange(observer_.compacting, false)) {
        while (state_.store().CompactStep(kCompactionStep)) {
        }
      }
    }
    return IsThere();
  }

  bool IsThere() const {
    if (goal_.index) return state_.backend().applied().index >= *goal_.index;
    return goal_.revision && state_.store().current_revision() >= *goal_.revision;
  }

 private:
  apply::State& state_;
  Observer& observer_;
  const Goal& goal_;
  apply::EntryApplier applier_;
};

}  // namespace

absl::StatusOr<Rebuilt> Rebuild(Beginning beginning, const Goal& goal, const std::string& directory,
                                uint64_t map_size_bytes, Logger& logger) {
  backend::LmdbOptions options{.directory = directory,
                               .buffer_limit_bytes = kBufferBytes,
                               .replace_step_bytes = backend::LmdbOptions::kQuickStepBytes,
                               .durable_at_close = true,
                               .logger = &logger};
  options.map_size_bytes = std::max(options.map_size_bytes, map_size_bytes);
  KVORUM_ASSIGN_OR_RETURN(const auto database, backend::OpenLmdbBackend(std::move(options)));
  KVORUM_RETURN_IF_ERROR(Fill(*database, std::move(beginning.database), beginning.position));
  KVORUM_ASSIGN_OR_RETURN(const MemberId local, AnyMember(*database, beginning));
  Rebuilt rebuilt;
  {
    Observer observer;
    apply::State state({.local = local,
                        .cluster = beginning.cluster,
                        .quota_bytes = -1,
                        .backend = database.get(),
                        .clock = &SystemClock(),
                        .v2_clock = &SystemClock()},
                       &observer);
    KVORUM_RETURN_IF_ERROR(state.Open(*beginning.log));
    Replayer replayer(&state, &observer, goal);
    for (bool there = replayer.IsThere(); !there;) {
      KVORUM_ASSIGN_OR_RETURN(const std::optional<LogPart> part, beginning.next());
      if (!part) break;
      KVORUM_ASSIGN_OR_RETURN(there, replayer.Take(*part));
    }
    rebuilt.position = database->applied();
    rebuilt.revision = state.store().current_revision();
    if (goal.index && rebuilt.position.index != *goal.index) {
      return absl::OutOfRangeError(fmt::format("log entry {} cannot be restored: the last one there is {}",
                                               *goal.index, rebuilt.position.index));
    }
    if (!goal.index && goal.revision && rebuilt.revision != *goal.revision) {
      return absl::OutOfRangeError(fmt::format("revision {} cannot be restored: the last one there is {}",
                                               *goal.revision, rebuilt.revision));
    }
    if (state.v2().store().HasUserKeys()) rebuilt.v2_keys = state.v2().store().SaveView()->ToJson();
  }
  KVORUM_RETURN_IF_ERROR(database->Close());
  return rebuilt;
}

absl::StatusOr<Beginning> BeginningOf(Target& target, const std::string& cluster_folder, const Goal& goal,
                                      Env& env, const std::string& scratch) {
  KVORUM_ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(target, cluster_folder));
  const auto is_before = [&](const BaseCopy& base) {
    if (goal.index) return base.at.index <= *goal.index;
    if (goal.revision) return base.at.revision <= *goal.revision;
    return !goal.unix_ms || base.at.unix_ms <= *goal.unix_ms;
  };
  const auto found = std::find_if(catalog.bases.rbegin(), catalog.bases.rend(), is_before);
  if (found == catalog.bases.rend()) {
    if (catalog.bases.empty()) return absl::NotFoundError("the archive has no base copy that is complete");
    const Position& first = catalog.bases.front().at;
    return absl::OutOfRangeError(fmt::format("the archive begins later: at revision {}, log entry {}, {}",
                                             first.revision, first.index, TimeText(first.unix_ms)));
  }
  KVORUM_ASSIGN_OR_RETURN(const std::string object, target.Read(found->folder + "info"));
  KVORUM_ASSIGN_OR_RETURN(const Unpacked unpacked, Unpack(object));
  kvorumpb::BaseInfo info;
  if (!info.ParseFromString(unpacked.head))
    return absl::DataLossError("the info file of a base copy is malformed");
  KVORUM_ASSIGN_OR_RETURN(raft::Snapshot snapshot, raft::DecodeSnapshot(info.snapshot()));

  Beginning beginning;
  beginning.cluster = ClusterId(info.cluster());
  beginning.position = {.index = snapshot.metadata.index.value(), .term = snapshot.metadata.term.value()};
  KVORUM_RETURN_IF_ERROR(env.CreateDirectories(scratch));
  KVORUM_ASSIGN_OR_RETURN(const auto builder, backend::DatabaseBuilder::Create(
                                                  scratch, backend::LmdbOptions::MapSizeFor(info.bytes()),
                                                  backend::LmdbOptions::kQuickStepBytes));
  KVORUM_RETURN_IF_ERROR(ReadRecords(
      target, found->folder, info, [&](backend::Bucket bucket, std::string_view key, std::string_view value) {
        return builder->Put(bucket, key, value);
      }));
  KVORUM_RETURN_IF_ERROR(builder->Finish(beginning.position).status());
  const std::string file = fmt::format("{}/{}", scratch, backend::kDataFile);
  KVORUM_ASSIGN_OR_RETURN(beginning.database_bytes, env.FileSize(file));
  KVORUM_ASSIGN_OR_RETURN(beginning.database, backend::OpenDatabaseFile(file));
  beginning.log = std::make_unique<raft::MemoryStorage>();
  KVORUM_RETURN_IF_ERROR(beginning.log->ApplySnapshot(std::move(snapshot)));
  std::vector<LogPiece> pieces = catalog.After(found->at.index);
  const size_t count = pieces.size();
  const auto shared = std::make_shared<PieceReader>(&target, cluster_folder);
  const auto log = std::make_shared<ReadAhead<LogPart>>(
      count,
      [shared, cluster = beginning.cluster,
       pieces = std::move(pieces)](size_t piece) -> absl::StatusOr<LogPart> {
        KVORUM_ASSIGN_OR_RETURN(const std::string encoded, shared->Read(pieces[piece]));
        return DecodeLog(cluster, encoded);
      });
  beginning.next = [log] { return log->Next(); };
  return beginning;
}

}  // namespace kvorum::archive
