#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/clock.h"
#include "base/ids.h"
#include "base/log.h"
#include "base/metrics.h"
#include "store/backend/backend.h"
#include "store/lease/lease_format.h"

namespace kvorum::lease {

inline constexpr int64_t kMaxTtlSeconds = 9'000'000'000;

/// NotFound "lease not found"; AlreadyExists "lease already exists"; OutOfRange "too large lease TTL";
/// FailedPrecondition "not a primary lessor"; Unavailable "lease is about to be revoked" and "the renewal
/// waits for the log".
absl::Status NotFoundError();
absl::Status ExistsError();
absl::Status TtlTooLargeError();
absl::Status NotPrimaryError();
absl::Status EndingError();
absl::Status NotLoggedError();

struct LessorOptions {
  backend::Backend* backend = nullptr;  ///< borrowed
  const Clock* clock = nullptr;         ///< borrowed
  int64_t min_ttl_seconds = 2;
  std::chrono::seconds checkpoint_interval{300};
  Logger* logger = &NullLogger();        ///< borrowed
  metrics::Registry* metrics = nullptr;  ///< borrowed; may be null
};

struct LeaseView {
  LeaseId id;
  int64_t granted_ttl_seconds = 0;
  /// Whole seconds, cut off; only the primary counts down.
  int64_t remaining_ttl_seconds = 0;
  std::vector<std::string> keys;  ///< only where asked for
};

/// The leases of one member: which exist, which keys hang on them, and, on the leader (the primary), when
/// they end (docs/internals/etcd/v3-api.md, "Leases"; docs/internals/etcd/apply.md, "Effects"). Granting,
/// revoking, checkpointing and attaching come from the log, on the writer's thread; renewals and queries from
/// any thread.
///
/// Renewals are not in the log, so a new primary has to assume that each lease was just renewed. To keep a
/// lease from living for ever that way, the primary writes a *countdown* into the log: "this lease has so
/// many seconds left, unless a later entry says otherwise". Every member counts them down in ServedTime. In
/// turn, no renewal of such a lease is answered before a checkpoint without a countdown is in the log.
class Lessor {
 public:
  /// Loads the leases from the backend; keys are attached while the store opens.
  static absl::StatusOr<std::unique_ptr<Lessor>> Open(const LessorOptions& options);
  virtual ~Lessor() = default;

  /// Goes over to what the backend holds now, as Open does; this member is not the primary any more. Writer
  /// only. Errors: DataLoss, after which the lessor is of no use.
  virtual absl::Status Reload() = 0;

  // From the log.

  /// The granted TTL. Errors: NotFound for id 0, Exists, TtlTooLarge.
  virtual absl::StatusOr<int64_t> Grant(LeaseId id, int64_t ttl_seconds) = 0;
  /// The keys to be deleted with it, sorted. Errors: NotFound.
  virtual absl::StatusOr<std::vector<std::string>> KeysOf(LeaseId id) const = 0;
  /// As KeysOf, when they are about to be deleted: the lease is not renewed or shown from now on. Gives only
  /// the first kRevokedKeys, so it is to be called again when those are detached.
  virtual absl::StatusOr<std::vector<std::string>> BeginRevoke(LeaseId id) = 0;
  static constexpr size_t kRevokedKeys = 1024;
  /// Forgets the lease, whose keys were deleted by then. Errors: NotFound.
  virtual absl::Status Remove(LeaseId id) = 0;
  /// Unknown leases are ignored.
  virtual void Apply(const Checkpoint& checkpoint) = 0;
  /// Whether countdowns are written and believed. They may be only while every member that can lead keeps
  /// to them.
  virtual void UseCountdowns(bool use) = 0;
  /// For those from a time in which they were not in use: their leases may have been renewed since.
  virtual void EraseCountdowns() = 0;
  /// Both ignore unknown leases. A key that moves is detached from its earlier lease by the caller.
  virtual void Attach(LeaseId id, std::string_view key) = 0;
  virtual void Detach(LeaseId id, std::string_view key) = 0;

  // Thread-safe.

  virtual bool Exists(LeaseId id) const = 0;
  /// The first key on the lease that is not less than `from`.
  virtual std::optional<std::string> FirstKey(LeaseId id, std::string_view from) const = 0;
  /// Starts the lease's time again: the granted TTL. Errors: NotFound, NotPrimary; Ending for a lease
  /// whose time is over but which is not revoked yet: until it is, another leader may let it live on;
  /// NotLogged where the log has to take a checkpoint back first: see TakeResets.
  virtual absl::StatusOr<int64_t> Renew(LeaseId id) = 0;
  /// On the primary, keeps a lease that has not ended for its TTL from now. This promises the holder nothing,
  /// so the caller need not confirm first that this member is still the leader.
  virtual void Extend(LeaseId id) = 0;
  /// Errors: NotFound; Ending while its keys are being deleted.
  virtual absl::StatusOr<LeaseView> Get(LeaseId id, bool with_keys) const = 0;
  virtual bool HasCountdown(LeaseId id) const = 0;
  /// By remaining time.
  virtual std::vector<LeaseId> List() const = 0;
  virtual size_t size() const = 0;

  /// Another member was heard to lead; see ServedTime::OnLeaderHeard. Never waits for the other methods.
  virtual void OnLeaderHeard(std::chrono::nanoseconds max_gap) = 0;
  /// From now on this member decides when leases end. One with a countdown gets what is left of it, but at
  /// least `extend` for as long as it is not overdue by more than that. The others get their whole TTL, and
  /// `extend` more. The ends are spread so that they do not all come at once.
  virtual void Promote(std::chrono::nanoseconds extend) = 0;
  virtual void Demote() = 0;
  virtual bool primary() const = 0;

  /// No lease ends within `grace` from now, except those that were given out already.
  virtual void Reprieve(std::chrono::nanoseconds grace) = 0;
  /// Leases that have ended and were not given out in the last few seconds, at most `limit`: to be revoked
  /// through the log. Empty unless primary.
  virtual std::vector<LeaseId> TakeExpired(size_t limit) = 0;

  // Checkpoints for the primary to write, at most `limit`. REQUIRES: they reach the log in this term or not
  // at all, in the order in which they were taken

  /// Countdowns that are due: of every lease at a promotion, then at doubling distances of up to an interval
  /// until it is renewed; and of a lease that was not renewed for an interval.
  virtual std::vector<Checkpoint> TakeCountdowns(size_t limit) = 0;
  /// Makes a countdown due for every lease: this member is about to give up leading.
  virtual void CountDownAll() = 0;
  /// Checkpoints without a time, for which renewals wait.
  virtual std::vector<Checkpoint> TakeResets(size_t limit) = 0;
  /// These were applied. REQUIRES: no countdown was taken after them
  virtual void OnReset(std::span<const Checkpoint> resets) = 0;

  virtual void CheckInvariants() const = 0;
};

}  // namespace kvorum::lease
