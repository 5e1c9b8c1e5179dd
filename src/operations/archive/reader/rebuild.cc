#include "operations/archive/reader/rebuild.h"

#include <algorithm>
#include <utility>

#include "base/status.h"
#include "fmt/format.h"
#include "operations/archive/reader/log_reader.h"
#include "operations/archive/reader/uncertain_v2_writes.h"
#include "store/apply/entry_applier.h"
#include "store/apply/state.h"
#include "store/cluster/cluster.h"
#include "store/cluster/v2_store_json.h"

namespace kvorum::archive {
namespace {

constexpr size_t kCompactionStep = 100'000;

class Observer final : public apply::Observer {
 public:
  void OnCompaction() override { compacting = true; }
  bool compacting = false;
};

/// Picks any member of the cluster, under whose ID the log is applied.
absl::StatusOr<MemberId> AnyMember(backend::Backend& database, const ReplayStart& replay_start) {
  cluster::Cluster members(MemberId(0), replay_start.cluster, &database);
  KVORUM_RETURN_IF_ERROR(members.Load());
  if (!members.members().empty()) return members.members().front().id;
  if (replay_start.member != MemberId(0)) return replay_start.member;
  KVORUM_ASSIGN_OR_RETURN(const raft::Snapshot snapshot, replay_start.log->GetSnapshot());
  KVORUM_ASSIGN_OR_RETURN(const cluster::Roster roster, cluster::RosterFromV2StoreJson(snapshot.data.view()));
  if (roster.members.empty()) return absl::DataLossError("the database to restore from has no members");
  return roster.members.front().id;
}

/// Passes the changes of the revisions from `first` to `last` to `window`. `times` covers those revisions.
absl::Status PassChanges(apply::State& state, int64_t first, int64_t last,
                         std::span<const apply::Stamp> times,
                         absl::FunctionRef<std::string(int64_t revision)> user_of, ChangeWindow& window) {
  const ChangeWindow::Options& options = window.options();
  const auto add = [&](const mvcc::Store::ChangeView& view, int64_t unix_seconds) -> absl::Status {
    const int64_t revision = view.revision.main;
    Change change{.revision = revision,
                  .unix_seconds = unix_seconds,
                  .user = user_of(revision),
                  .key = std::string(view.key),
                  .is_creation = view.created,
                  .is_deletion = view.deleted,
                  .value_bytes = view.value.size(),
                  .value = std::string(view.value.substr(0, options.value_bytes(view.key)))};
    if (view.deleted && options.detail != undo::Detail::kNone && revision <= options.detail_to) {
      KVORUM_ASSIGN_OR_RETURN(change.previous,
                              undo::VersionBefore(state.store(), change.key, revision, options.detail));
    }
    if (change.previous && change.previous->lease != 0)
      change.previous->has_lease_ended = !state.lessor().Exists(LeaseId(change.previous->lease));
    return window.Add(std::move(change));
  };
  absl::Status added;
  KVORUM_RETURN_IF_ERROR(
      state.store().VisitChanges({.main = first}, last, [&](const mvcc::Store::ChangeView& view) {
        const int64_t unix_seconds = apply::TimeOf(times, view.revision.main).value_or(0);
        if (window.Enter(view.revision.main, unix_seconds) && !view.key.empty() &&
            view.key.starts_with(options.prefix))
          added = add(view, unix_seconds);
        return added.ok();
      }));
  return added;
}

/// Passes the history that the database has before the replay.
absl::Status PassHistory(apply::State& state, const ReplayStart& replay_start, ChangeWindow& window) {
  const std::vector<apply::Stamp> times = state.times().stamps();
  const int64_t compacted = state.store().compact_revision();
  KVORUM_RETURN_IF_ERROR(window.Begin(compacted, apply::TimeOf(times, compacted).value_or(0)));
  const auto user_of = [&](int64_t revision) {
    return replay_start.user_of ? replay_start.user_of(revision) : "";
  };
  const int64_t last = state.store().current_revision();
  if (window.next_revision() > last) return absl::OkStatus();
  return PassChanges(state, window.next_revision(), last, times, user_of, window);
}

/// Applies entries until the goal.
class Replayer {
 public:
  Replayer(apply::State* state, Observer* observer, const Goal& goal, ChangeWindow* changes,
           UncertainV2Writes* uncertain_v2_writes)
      : state_(*state),
        observer_(*observer),
        goal_(goal),
        changes_(changes),
        uncertain_v2_writes_(uncertain_v2_writes),
        applier_(state),
        index_(state->backend().applied().index),
        times_(state->times().stamps()) {}

  absl::Status Take(const LogPart& part) {
    auto mark = part.marks.begin();
    for (const raft::Entry& entry : part.entries) {
      if (entry.index.value() <= index_) continue;
      if (HasReachedGoal()) break;
      if (entry.index.value() != index_ + 1)
        return absl::OutOfRangeError(fmt::format("the Raft log has a gap after entry {}", index_));
      const auto outcome = applier_.Apply(entry, [](apply::RequestId) { return false; });
      KVORUM_RETURN_IF_ERROR(outcome.status());
      // After a failed commit, as on a full disk, all further changes would stay in memory.
      KVORUM_RETURN_IF_ERROR(state_.backend().failure());
      ++index_;
      if (uncertain_v2_writes_) uncertain_v2_writes_->Note(entry);
      while (mark->index < index_) ++mark;
      const int64_t unix_seconds = mark->unix_ms / 1000;
      if (outcome->revision != 0 && (times_.empty() || times_.back().unix_seconds != unix_seconds))
        times_.push_back({.from = outcome->revision, .unix_seconds = unix_seconds});
      if (changes_ != nullptr && outcome->revision != 0 && changes_->Enter(outcome->revision, unix_seconds))
        KVORUM_RETURN_IF_ERROR(PassEntry(entry, outcome->revision));
      if (std::exchange(observer_.compacting, false)) {
        while (state_.store().CompactStep(kCompactionStep)) {
        }
      }
    }
    return absl::OkStatus();
  }

  bool HasReachedGoal() const {
    if (goal_.index) return index_ >= *goal_.index;
    return goal_.revision && state_.store().current_revision() >= *goal_.revision;
  }
  std::vector<apply::Stamp> TakeTimes() { return std::move(times_); }

 private:
  absl::Status PassEntry(const raft::Entry& entry, int64_t revision) {
    const std::optional<apply::EntryView> view =
        state_.auth().enabled() ? apply::ParseEntry(entry.data.view()) : std::nullopt;
    const auto user_of = [&view](int64_t) { return std::string(view ? view->username : ""); };
    return PassChanges(state_, revision, revision, times_, user_of, *changes_);
  }

  apply::State& state_;
  Observer& observer_;
  const Goal& goal_;
  ChangeWindow* const changes_;
  UncertainV2Writes* const uncertain_v2_writes_;  ///< null if the v2 index is known
  apply::EntryApplier applier_;
  uint64_t index_;
  std::vector<apply::Stamp> times_;
};

}  // namespace

absl::StatusOr<Rebuilt> Replay(backend::Backend& database, ReplayStart replay_start, const Goal& goal,
                               ChangeWindow* changes, const FlagNames& flags) {
  KVORUM_ASSIGN_OR_RETURN(const MemberId local, AnyMember(database, replay_start));
  Observer observer;
  apply::State state({.local = local,
                      .cluster = replay_start.cluster,
                      .quota_bytes = -1,
                      .backend = &database,
                      .clock = &SystemClock(),
                      .v2_clock = &SystemClock()},
                     &observer);
  KVORUM_RETURN_IF_ERROR(state.Open(*replay_start.log));
  if (changes != nullptr) KVORUM_RETURN_IF_ERROR(PassHistory(state, replay_start, *changes));
  Rebuilt rebuilt;
  UncertainV2Writes uncertain_v2_writes;
  Replayer replayer(&state, &observer, goal, changes,
                    replay_start.lacks_v2_index ? &uncertain_v2_writes : nullptr);
  while (!replayer.HasReachedGoal()) {
    const absl::StatusOr<std::optional<LogPart>> next = replay_start.next();
    if (absl::IsDataLoss(next.status())) {
      return absl::DataLossError(
          fmt::format("{}. To restore the last state before that, use {} {} (revision {})", next.status(),
                      flags.index, database.applied().index, state.store().current_revision()));
    }
    KVORUM_RETURN_IF_ERROR(next.status());
    const std::optional<LogPart>& part = *next;
    if (!part) break;
    KVORUM_RETURN_IF_ERROR(replayer.Take(*part));
  }
  rebuilt.position = database.applied();
  rebuilt.revision = state.store().current_revision();
  if (changes != nullptr) changes->Pass(rebuilt.revision);
  if (goal.index && rebuilt.position.index != *goal.index) {
    return absl::OutOfRangeError(
        fmt::format("log entry {} cannot be restored: the last available entry is {}", *goal.index,
                    rebuilt.position.index));
  }
  if (!goal.index && goal.revision && rebuilt.revision != *goal.revision) {
    return absl::OutOfRangeError(
        fmt::format("revision {} cannot be restored: the last available revision is {}", *goal.revision,
                    rebuilt.revision));
  }
  rebuilt.v2_tree = state.v2().store().SaveView()->ToJson();
  rebuilt.uncertain_v2_writes = uncertain_v2_writes.Text();
  rebuilt.times = replayer.TakeTimes();
  return rebuilt;
}

absl::StatusOr<ReplayStart> PrepareReplay(Target& target, const Point& point, Logger& logger,
                                          absl::FunctionRef<absl::Status(const BaseInfo&)> fill) {
  const Catalog& catalog = point.timeline.catalog;
  absl::Status status;
  for (const BaseBackup& copy : point.bases) {
    absl::StatusOr<BaseInfo> base = ReadBaseInfo(target, catalog.cluster, copy);
    status = base.ok() ? fill(*base) : base.status();
    if (IsLost(status)) {
      KVORUM_LOG(logger, kWarn, "skipping an unusable base backup", {"name", copy.folder}, {"error", status});
      continue;
    }
    KVORUM_RETURN_IF_ERROR(status);
    const auto reader = std::make_shared<LogReader>(&target, catalog, base->tip.link, point.last);
    ReplayStart replay_start{.cluster = catalog.cluster,
                             .member = {},
                             .log = std::make_unique<raft::MemoryStorage>(),
                             .next = [reader, last = point.last]() -> absl::StatusOr<std::optional<LogPart>> {
                               KVORUM_ASSIGN_OR_RETURN(std::optional<LogPart> part, reader->Next());
                               while (part && part->entries.back().index.value() > last)
                                 part->entries.pop_back();
                               return part;
                             },
                             .lacks_v2_index = LacksV2Index(*base)};
    KVORUM_RETURN_IF_ERROR(replay_start.log->ApplySnapshot(std::move(base->snapshot)));
    return replay_start;
  }
  return status;
}

}  // namespace kvorum::archive
