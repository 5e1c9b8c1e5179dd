#pragma once

#include <algorithm>
#include <atomic>
#include <utility>

#include "node/member/apply_loop.h"
#include "node/member/compactor.h"
#include "node/member/database.h"
#include "node/member/metrics.h"
#include "node/member/space_survey.h"

namespace kvorum::member {

/// Implements Database by posting each request to the appropriate thread.
class LocalDatabase final : public Database {
 public:
  using Measured = absl::AnyInvocable<void(absl::StatusOr<SpaceUse>)>;

  /// Borrows everything.
  LocalDatabase(apply::State* state, ApplyLoop* apply_loop, Compactor* compactor, Metrics* metrics,
                const Ports& ports)
      : store_(state->store()),
        times_(state->times()),
        quota_(state->quota()),
        holds_(state->holds()),
        apply_loop_(*apply_loop),
        compactor_(*compactor),
        metrics_(*metrics),
        backend_(*ports.backend),
        apply_executor_(*ports.apply_executor),
        background_executor_(*ports.background_executor) {}

  /// Read fails from now on.
  void Stop() { stopped_.store(true); }

  backend::Sizes sizes() const override { return backend_.sizes(); }
  void Defragment(absl::AnyInvocable<void(absl::Status)> done) override;
  bool is_defragmenting() const { return defragmentations_.load() > 0; }
  int64_t compact_revision() const override { return store_.compact_revision(); }
  void MeasureSpace(bool visits_history, Measured done) override {
    ContinueSurvey(SpaceSurvey(&store_, &backend_, visits_history), std::move(done));
  }
  int64_t growth_bytes() const override { return store_.growth().bytes; }
  bool has_compressed_records() const override { return backend_.compression().has_compressed_records(); }
  bool HasOutlivedAlarm() const override { return quota_.HasOutlivedAlarm(); }
  bool NeedsDefragmentation() const override { return quota_.NeedsDefragmentation(); }
  bool IsCompactedByKubernetes() const override {
    return store_.CountKeys({.key = "compact_rev_key", .end = ""}) > 0;
  }
  int64_t quota_bytes() const override { return quota_.limit_bytes(); }
  void SetQuota(int64_t bytes, bool stretches) override;
  void LeaveQuotaToEtcd(bool leaves) override { quota_.LeaveToEtcd(leaves); }
  int64_t Room(bool may_stretch) const override { return quota_.Room(may_stretch); }
  std::optional<int64_t> held_revision() const override {
    const std::optional<int64_t> read = holds_.Oldest();
    const std::optional<int64_t> unfinished = holds_.Unfinished();
    // The rollback may never be resumed, so space for writes takes priority.
    if (!unfinished || quota_.IsNearlyUsedUp()) return read;
    return std::min(read.value_or(*unfinished), *unfinished);
  }
  void WaitCompacted(int64_t revision, absl::AnyInvocable<void(absl::Status)> done) override;
  void HashKv(int64_t revision, absl::AnyInvocable<void(absl::StatusOr<mvcc::HashResult>)> done) override;
  void Hash(absl::AnyInvocable<void(absl::StatusOr<uint32_t>)> done) override;
  void Read(bool with_v2_keys, absl::AnyInvocable<void(absl::StatusOr<DatabaseView>)> done) override;
  void CopyState(absl::AnyInvocable<void(StateCopy)> done) override { apply_loop_.Copy(std::move(done)); }

 private:
  void ContinueSurvey(SpaceSurvey survey, Measured done);

  mvcc::Store& store_;
  apply::RevisionTimes& times_;
  apply::Quota& quota_;
  const apply::HistoryHolds& holds_;
  ApplyLoop& apply_loop_;
  Compactor& compactor_;
  Metrics& metrics_;
  backend::Backend& backend_;
  Executor& apply_executor_;
  Executor& background_executor_;
  std::atomic<bool> stopped_{false};
  std::atomic<int> defragmentations_{0};
};

}  // namespace kvorum::member
