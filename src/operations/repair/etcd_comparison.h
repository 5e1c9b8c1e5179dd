#pragma once

#include <atomic>
#include <chrono>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "node/recovery/etcd_check.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/repair/etcd_resync.h"
#include "operations/repair/etcd_survey.h"
#include "operations/repair/parts.h"

namespace kvorum::repair {

/// Compares the member with the cluster's etcd members: before serving, after a contested entry, and
/// regularly. Acts on the verdict, and publishes the verdict as health::Integrity::etcd
/// (docs/internals/architecture.md, "Beside etcd"). On the scheduler's executor.
class EtcdComparison {
 public:
  struct Outcomes {
    /// A difference has been proven.
    std::function<void(MemberId etcd_member, const std::string& detail)> on_difference;
    /// An etcd member whose data was in doubt now runs Kvorum, or has left.
    std::function<void()> on_doubtful_member_gone;
  };
  /// REQUIRES: the member has not started
  EtcdComparison(const Parts& parts, const bootstrap::Layout& layout, Outcomes outcomes);

  /// Call this when the member has caught up. `ready` runs after the first comparison, or after a short wait.
  void BeforeServing(absl::AnyInvocable<void()> ready);

 private:
  struct Round {
    bool is_running = false;
    member::AppliedTrace::Events events{};  ///< at the round's start
    size_t missing = 0;                     ///< the members whose metrics are being read
    MonotonicTime hashing_since{};
  };

  void Tick();
  void OnEvent();
  /// Returns the etcd members, and forgets the evidence about all others.
  std::vector<cluster::Member> FollowMembers();
  void FollowEvents();
  void StartRound();
  void OnMetrics(MemberId id, recovery::EtcdEvidence evidence);
  /// Asks one member after another, so that a quorum keeps working.
  void HashNext(std::vector<MemberId> members, int64_t revision);
  void EndRound();
  /// Whether a snapshot has replaced the data that the round compares.
  bool is_round_outdated() const;
  recovery::EtcdVerdict Judge() const;
  void Act(const recovery::EtcdVerdict& verdict);
  void Publish(const recovery::EtcdVerdict& verdict);
  void SetMarker(bool exists);
  void Serve();
  MonotonicTime now() const { return parts_.executor->clock().Now(); }

  const Parts parts_;
  member::Member& member_;
  member::BesideEtcd& beside_;
  const Outcomes outcomes_;
  const std::string marker_path_;
  metrics::Gauge& gauge_;
  EtcdSurvey survey_;
  EtcdResync resync_;
  std::atomic<bool> is_event_posted_{false};

  bool has_started_ = false;
  absl::AnyInvocable<void()> ready_;
  member::AppliedTrace::Events events_;  // those that the fields below reflect
  recovery::EvidenceByMember evidence_;
  std::set<MemberId> converting_;  // no longer run etcd, but have not published themselves as Kvorum members
  bool has_marker_;
  recovery::Suspicion suspicion_;
  // After a resync, or once the metrics have refuted a lead, further leads only raise a suspicion.
  bool trusts_leads_ = true;
  health::EtcdCheck check_ = health::EtcdCheck::kNone;
  Round round_;
  MonotonicTime due_at_{};
  std::chrono::nanoseconds pause_{0};  // before the next round; grows while evidence is missing
  MonotonicTime hash_allowed_at_{};    // limits the share of time that etcd spends on hashes
  MonotonicTime hash_due_at_{};        // for the same suspicion again
  std::chrono::nanoseconds hash_pause_{0};
  int64_t hashed_revision_ = 0;
};

}  // namespace kvorum::repair
