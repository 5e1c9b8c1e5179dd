#pragma once

#include <chrono>
#include <memory>
#include <vector>

#include "base/log.h"
#include "base/metrics.h"
#include "consensus/raft/storage.h"
#include "consensus/raft/types.h"
#include "store/apply/alarm_store.h"
#include "store/apply/history_holds.h"
#include "store/apply/observer.h"
#include "store/apply/quota.h"
#include "store/apply/revision_times.h"
#include "store/apply/v2_tree.h"
#include "store/auth/simple_tokens.h"
#include "store/auth/store.h"
#include "store/cluster/cluster.h"
#include "store/lease/lessor.h"
#include "store/mvcc/store.h"
#include "store/v2store/store.h"

namespace kvorum::apply {

struct StateOptions {
  MemberId local;
  ClusterId cluster;
  size_t max_learners = cluster::kMaxLearners;
  bool is_shadow = false;
  int64_t quota_bytes = 0;  ///< see Quota
  int64_t min_lease_ttl_seconds = 1;
  std::chrono::seconds lease_checkpoint_interval{300};
  std::chrono::nanoseconds auth_token_ttl = auth::SimpleTokens::kDefaultTtl;
  MemoryBudget budget{};

  // Borrowed.
  const MemoryGauge* memory = nullptr;  ///< may be null
  backend::Backend* backend = nullptr;
  const Clock* clock = nullptr;
  const Clock* v2_clock = nullptr;  ///< for the expiry of v2 keys
  Logger* logger = &NullLogger();
  metrics::Registry* metrics = nullptr;  ///< may be null
};

/// A member's replicated state: keys, leases, members, users, alarms and v2 keys. Only the apply thread
/// changes the state. Each part documents what other threads may call.
class State {
 public:
  /// `observer` must outlive the state.
  State(const StateOptions& options, Observer* observer);

  /// Loads the state from the backend. `log` holds all entries after the last snapshot, applied or not.
  /// Errors: DataLoss if the log contradicts the backend; RemovedError; FailedPrecondition for an entry or an
  /// enabled capability from a newer release.
  absl::Status Open(const raft::Storage& log);
  /// After an error, the state is unusable. REQUIRES: the backend holds the database of `snapshot`
  absl::Status Reload(const raft::Snapshot& snapshot);

  backend::Backend& backend() const { return *options_.backend; }
  Logger& logger() const { return *options_.logger; }
  Observer& observer() const { return observer_; }

  cluster::Cluster& cluster() { return cluster_; }
  const cluster::Cluster& cluster() const { return cluster_; }
  /// As of the last applied entry.
  const raft::ConfState& conf_state() const { return conf_state_; }
  void SetConfState(raft::ConfState conf_state);
  // These change the Cluster for the entry being applied, and update the dependent parts.
  void Announce(MemberId id, cluster::Abilities abilities);
  /// See settings::Apply.
  void ChangeSettings(const settings::Settings& change);
  void UseAbilities(const cluster::Abilities& abilities, uint64_t found_at);

  /// Members that were restored separately each take a term from their own clock. The first committed entry
  /// raises the revision, the auth revision and the v2 index to its term, so that all members agree on them.
  /// Call at the beginning of each entry.
  void RaiseIfDue(const raft::Entry& entry) {
    if (cluster_.awaits_raise()) RaiseTo(entry.term);
  }

  auth::Store& auth() { return auth_; }
  const auth::Store& auth() const { return auth_; }
  auth::SimpleTokens& tokens() { return tokens_; }
  AlarmStore& alarms() { return alarms_; }
  const AlarmStore& alarms() const { return alarms_; }
  Quota& quota() { return quota_; }
  HistoryHolds& holds() { return holds_; }
  RefusedLearners& refused_learners() { return refused_learners_; }
  V2Tree& v2() { return v2_; }
  RevisionTimes& times() { return times_; }

  // REQUIRES: Open has succeeded
  mvcc::Store& store() { return *store_; }
  const mvcc::Store& store() const { return *store_; }
  lease::Lessor& lessor() { return *lessor_; }
  const lease::Lessor& lessor() const { return *lessor_; }
  mvcc::LeaseBinder& leases() { return leases_; }

 private:
  class Leases final : public mvcc::LeaseBinder {
   public:
    explicit Leases(const std::unique_ptr<lease::Lessor>& lessor) : lessor_(lessor) {}
    bool Exists(LeaseId lease) const override { return lessor_->Exists(lease); }
    void Attach(LeaseId lease, std::string_view key) override { lessor_->Attach(lease, key); }
    void Detach(LeaseId lease, std::string_view key) override { lessor_->Detach(lease, key); }

   private:
    const std::unique_ptr<lease::Lessor>& lessor_;
  };

  absl::Status OpenMembership(const raft::Storage& log);
  absl::Status CheckLog(const raft::Storage& log) const;
  absl::Status LoadAbilities();
  void RaiseTo(raft::Term term);
  void FollowAbilities(const cluster::Abilities& before);
  void NotifyPeerChanges(const std::vector<cluster::Member>& before);

  const StateOptions options_;
  Observer& observer_;

  cluster::Cluster cluster_;
  raft::ConfState conf_state_;
  auth::Store auth_;
  auth::SimpleTokens tokens_;
  AlarmStore alarms_;
  Quota quota_;
  HistoryHolds holds_{options_.clock};
  RefusedLearners refused_learners_;
  v2store::Store v2_store_;
  V2Tree v2_;
  RevisionTimes times_{options_.backend};
  std::unique_ptr<lease::Lessor> lessor_;
  Leases leases_{lessor_};
  std::unique_ptr<mvcc::Store> store_;
};

}  // namespace kvorum::apply
