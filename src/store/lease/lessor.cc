#include "store/lease/lessor.h"

#include <algorithm>
#include <atomic>
#include <limits>
#include <utility>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/check.h"
#include "base/planted_bug.h"
#include "base/status.h"
#include "store/lease/due_queue.h"
#include "store/lease/served_time.h"

namespace kvorum::lease {
namespace {

using backend::Bucket;

constexpr int64_t kSecond = 1'000'000'000;
/// A lease that was given out as expired is given out again when it is still there after this time.
constexpr int64_t kOfferAgainAfter = 3 * kSecond;
/// After a promotion at most that many leases end in a second.
constexpr int64_t kEndsPerSecond = 750;
/// A queue with more than twice as many entries as there are leases, and this many, is built anew.
constexpr size_t kQueueSlack = 1024;
/// In a queue: not at all.
constexpr int64_t kNotQueued = std::numeric_limits<int64_t>::min();

constexpr int64_t kNoCountdown = std::numeric_limits<int64_t>::max();

int64_t AddSaturated(int64_t a, int64_t b) {
  int64_t sum = 0;
  return __builtin_add_overflow(a, b, &sum) ? std::numeric_limits<int64_t>::max() : sum;
}
int64_t CeilSeconds(int64_t ns) { return ns / kSecond + (ns % kSecond > 0 ? 1 : 0); }
/// Of a time from the log, which may be any number.
int64_t Nanoseconds(int64_t seconds) { return std::clamp<int64_t>(seconds, 0, kMaxTtlSeconds) * kSecond; }

struct Lease {
  int64_t granted_ttl = 0;
  int64_t remaining_ttl = 0;                ///< as of etcd's kind of checkpoint; 0: none
  int64_t countdown_end_ns = kNoCountdown;  ///< in ServedTime
  /// When it ends; means something on the primary only. Renewals write it under a shared lock.
  int64_t expiry_ns = 0;
  /// Its entry in each queue. Invariant: on the primary, `queued_ns` <= `expiry_ns` unless it was offered.
  int64_t queued_ns = kNotQueued;
  int64_t checkpoint_ns = kNotQueued;
  std::unique_ptr<absl::btree_set<std::string, std::less<>>> keys;  ///< null while it has none
  bool countdown_taken = false;  ///< by this primary, and may be on its way through the log
  bool reset_queued = false;
  bool revoking = false;

  int64_t expiry() const {
    return std::atomic_ref(const_cast<int64_t&>(expiry_ns)).load(std::memory_order_relaxed);
  }
  void SetExpiry(int64_t ns) { std::atomic_ref(expiry_ns).store(ns, std::memory_order_relaxed); }
  int64_t TtlForPromotion() const { return remaining_ttl > 0 ? remaining_ttl : granted_ttl; }
};

/// One lock for everything. Renewals share it: they only move `expiry_ns`, and the queue notices when it
/// comes to the lease.
class LessorImpl final : public Lessor {
 public:
  explicit LessorImpl(const LessorOptions& options)
      : backend_(*options.backend),
        clock_(*options.clock),
        min_ttl_(options.min_ttl_seconds),
        checkpoint_interval_(std::chrono::nanoseconds(options.checkpoint_interval).count()),
        own_registry_(options.metrics == nullptr ? std::make_unique<metrics::Registry>() : nullptr),
        metrics_(options.metrics == nullptr ? *own_registry_ : *options.metrics) {}

  absl::Status Reload() override;

  absl::StatusOr<int64_t> Grant(LeaseId id, int64_t ttl_seconds) override;
  absl::StatusOr<std::vector<std::string>> KeysOf(LeaseId id) const override;
  absl::StatusOr<std::vector<std::string>> BeginRevoke(LeaseId id) override;
  absl::Status Remove(LeaseId id) override;
  void Apply(const Checkpoint& checkpoint) override;
  void UseCountdowns(bool use) override;
  void EraseCountdowns() override;
  void Attach(LeaseId id, std::string_view key) override;
  void Detach(LeaseId id, std::string_view key) override;

  bool Exists(LeaseId id) const override;
  std::optional<std::string> FirstKey(LeaseId id, std::string_view from) const override;
  absl::StatusOr<int64_t> Renew(LeaseId id) override;
  void Extend(LeaseId id) override;
  absl::StatusOr<LeaseView> Get(LeaseId id, bool with_keys) const override;
  bool HasCountdown(LeaseId id) const override;
  std::vector<LeaseId> List() const override;
  size_t size() const override;

  void OnLeaderHeard(std::chrono::nanoseconds max_gap) override {
    served_.OnLeaderHeard(Now(), max_gap.count());
  }
  void Promote(std::chrono::nanoseconds extend) override;
  void Demote() override;
  bool primary() const override;
  void Reprieve(std::chrono::nanoseconds grace) override;
  std::vector<LeaseId> TakeExpired(size_t limit) override;
  std::vector<Checkpoint> TakeCountdowns(size_t limit) override;
  void CountDownAll() override;
  std::vector<Checkpoint> TakeResets(size_t limit) override;
  void OnReset(std::span<const Checkpoint> resets) override;
  void CheckInvariants() const override;

 private:
  struct Metrics {
    explicit Metrics(metrics::Registry& registry);
    metrics::Counter& granted;
    metrics::Counter& revoked;
    metrics::Counter& renewed;
    metrics::Histogram& ttl;
  };

  int64_t Now() const {
    if (IsPlanted(PlantedBug::kLeaseWallClock)) return clock_.WallNow().time_since_epoch().count();
    return clock_.Now().time_since_epoch().count();
  }
  int64_t RemainingSeconds(const Lease& lease) const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  void QueueExpiry(LeaseId id, Lease& lease, int64_t when_ns) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void QueueCheckpoint(LeaseId id, Lease& lease, int64_t when_ns) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void QueueReset(LeaseId id, Lease& lease) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  /// Whether it can live for an interval without a renewal.
  bool IsLong(const Lease& lease) const { return lease.granted_ttl > checkpoint_interval_ / kSecond; }
  bool CountsDown(const Lease& lease) const ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    return use_countdowns_ && lease.countdown_end_ns != kNoCountdown;
  }
  /// Whether the log says, or may come to say, that it has less than its TTL.
  bool IsShortened(const Lease& lease) const ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
    return lease.countdown_taken || lease.remaining_ttl > 0 || CountsDown(lease);
  }
  /// The countdown of a lease whose turn has come, and when its next turn is.
  std::optional<Checkpoint> TakeCountdown(LeaseId id, Lease& lease, int64_t now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  absl::StatusOr<int64_t> RenewExclusively(LeaseId id) ABSL_LOCKS_EXCLUDED(mutex_);
  void Persist(LeaseId id, const Lease& lease, int64_t countdown_seconds = 0);

  // Constant.
  backend::Backend& backend_;
  const Clock& clock_;
  const int64_t min_ttl_;
  const int64_t checkpoint_interval_;
  const std::unique_ptr<metrics::Registry> own_registry_;  ///< where the options bring none
  Metrics metrics_;
  ServedTime served_;

  mutable absl::Mutex mutex_;
  absl::flat_hash_map<LeaseId, Lease> leases_ ABSL_GUARDED_BY(mutex_);
  bool primary_ ABSL_GUARDED_BY(mutex_) = false;
  int64_t promoted_ns_ ABSL_GUARDED_BY(mutex_) = 0;
  int64_t all_due_ns_ ABSL_GUARDED_BY(mutex_) = 0;  ///< when a countdown was last made due for every lease
  bool use_countdowns_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<LeaseId> resets_ ABSL_GUARDED_BY(mutex_);  ///< empty unless primary
  DueQueue expiries_ ABSL_GUARDED_BY(mutex_);            ///< empty unless primary
  DueQueue checkpoints_ ABSL_GUARDED_BY(mutex_);         ///< empty unless primary
};

LessorImpl::Metrics::Metrics(metrics::Registry& registry)
    : granted(
          registry.NewCounter("etcd_debugging_lease_granted_total", "The total number of granted leases.")),
      revoked(
          registry.NewCounter("etcd_debugging_lease_revoked_total", "The total number of revoked leases.")),
      renewed(registry.NewCounter("etcd_debugging_lease_renewed_total",
                                  "The number of renewed leases seen by the leader.")),
      ttl(registry.NewHistogram("etcd_debugging_lease_ttl_total", "Bucketed histogram of lease TTLs.", 1, 2,
                                24)) {}

absl::Status LessorImpl::Reload() {
  absl::flat_hash_map<LeaseId, Lease> leases;
  absl::Status malformed;
  const auto view = backend_.NewReadView();
  const int64_t served = served_.At(Now());
  KVORUM_RETURN_IF_ERROR(
      view->Scan(Bucket::kLease, "", "", [&](std::string_view key, std::string_view value) {
        const absl::StatusOr<StoredLease> stored = DecodeStoredLease(key, value);
        if (!stored.ok()) {
          malformed = stored.status();
          return false;
        }
        Lease lease;
        lease.granted_ttl = std::max(stored->ttl_seconds, min_ttl_);
        lease.remaining_ttl = stored->remaining_ttl_seconds;
        if (stored->countdown_seconds > 0) {
          lease.countdown_end_ns = AddSaturated(served, Nanoseconds(stored->countdown_seconds));
        }
        leases.emplace(stored->id, std::move(lease));
        return true;
      }));
  KVORUM_RETURN_IF_ERROR(malformed);
  Demote();
  absl::MutexLock lock(&mutex_);
  leases_.swap(leases);
  return absl::OkStatus();
}

void LessorImpl::Persist(LeaseId id, const Lease& lease, int64_t countdown_seconds) {
  backend_.Put(Bucket::kLease, StoredLeaseKey(id),
               EncodeStoredLease({.id = id,
                                  .ttl_seconds = lease.granted_ttl,
                                  .remaining_ttl_seconds = lease.remaining_ttl,
                                  .countdown_seconds = countdown_seconds}));
}

absl::StatusOr<int64_t> LessorImpl::Grant(LeaseId id, int64_t ttl_seconds) {
  if (id == LeaseId(0)) return NotFoundError();
  if (ttl_seconds > kMaxTtlSeconds) return TtlTooLargeError();
  absl::MutexLock lock(&mutex_);
  const auto [it, added] = leases_.try_emplace(id);
  if (!added) return ExistsError();
  Lease& lease = it->second;
  lease.granted_ttl = std::max(ttl_seconds, min_ttl_);
  if (primary_) {
    const int64_t now = Now();
    lease.SetExpiry(AddSaturated(now, lease.granted_ttl * kSecond));
    QueueExpiry(id, lease, lease.expiry());
    if (IsLong(lease)) QueueCheckpoint(id, lease, AddSaturated(now, checkpoint_interval_));
  }
  Persist(id, lease);
  metrics_.granted.Add();
  metrics_.ttl.Observe(static_cast<double>(lease.granted_ttl));
  return lease.granted_ttl;
}

absl::StatusOr<std::vector<std::string>> LessorImpl::KeysOf(LeaseId id) const {
  absl::ReaderMutexLock lock(&mutex_);
  const auto it = leases_.find(id);
  if (it == leases_.end()) return NotFoundError();
  if (it->second.keys == nullptr) return std::vector<std::string>();
  return std::vector<std::string>(it->second.keys->begin(), it->second.keys->end());
}

absl::StatusOr<std::vector<std::string>> LessorImpl::BeginRevoke(LeaseId id) {
  absl::MutexLock lock(&mutex_);
  const auto it = leases_.find(id);
  if (it == leases_.end()) return NotFoundError();
  it->second.revoking = true;
  const auto* const keys = it->second.keys.get();
  if (keys == nullptr) return std::vector<std::string>();
  const auto count = static_cast<ptrdiff_t>(std::min<size_t>(keys->size(), kRevokedKeys));
  return std::vector<std::string>(keys->begin(), std::next(keys->begin(), count));
}

absl::Status LessorImpl::Remove(LeaseId id) {
  absl::MutexLock lock(&mutex_);
  if (leases_.erase(id) == 0) return NotFoundError();  // the queues notice when they come to it
  if (!IsPlanted(PlantedBug::kLeaseRevived)) backend_.Delete(Bucket::kLease, StoredLeaseKey(id));
  metrics_.revoked.Add();
  return absl::OkStatus();
}

void LessorImpl::Apply(const Checkpoint& checkpoint) {
  absl::MutexLock lock(&mutex_);
  const auto it = leases_.find(checkpoint.id);
  if (it == leases_.end()) return;
  Lease& lease = it->second;
  lease.remaining_ttl = std::max<int64_t>(checkpoint.remaining_ttl_seconds, 0);
  const int64_t countdown = use_countdowns_ ? std::max<int64_t>(0, checkpoint.countdown_seconds) : 0;
  Persist(checkpoint.id, lease, countdown);
  // Countdowns are rounded up, so this member may know better from an earlier one.
  lease.countdown_end_ns = countdown == 0 ? kNoCountdown
                                          : std::min(lease.countdown_end_ns,
                                                     AddSaturated(served_.At(Now()), Nanoseconds(countdown)));
  // It was meant for an earlier lease with this id.
  if (primary_ && countdown > 0 && !lease.countdown_taken) QueueReset(checkpoint.id, lease);
}

void LessorImpl::UseCountdowns(bool use) {
  absl::MutexLock lock(&mutex_);
  use_countdowns_ = use;
}

void LessorImpl::EraseCountdowns() {
  absl::MutexLock lock(&mutex_);
  std::vector<LeaseId> ids;
  for (const auto& [id, lease] : leases_) {
    if (lease.countdown_end_ns != kNoCountdown) ids.push_back(id);
  }
  std::sort(ids.begin(), ids.end());
  for (const LeaseId id : ids) {
    Lease& lease = leases_.find(id)->second;
    lease.countdown_end_ns = kNoCountdown;
    Persist(id, lease);
  }
}

void LessorImpl::Attach(LeaseId id, std::string_view key) {
  absl::MutexLock lock(&mutex_);
  const auto it = leases_.find(id);
  if (it == leases_.end()) return;
  auto& keys = it->second.keys;
  if (keys == nullptr) keys = std::make_unique<absl::btree_set<std::string, std::less<>>>();
  keys->emplace(key);
}

void LessorImpl::Detach(LeaseId id, std::string_view key) {
  absl::MutexLock lock(&mutex_);
  const auto it = leases_.find(id);
  if (it == leases_.end() || it->second.keys == nullptr) return;
  const auto found = it->second.keys->find(key);
  if (found == it->second.keys->end()) return;
  it->second.keys->erase(found);
  if (it->second.keys->empty()) it->second.keys.reset();
}

bool LessorImpl::Exists(LeaseId id) const {
  absl::ReaderMutexLock lock(&mutex_);
  return leases_.contains(id);
}

std::optional<std::string> LessorImpl::FirstKey(LeaseId id, std::string_view from) const {
  absl::ReaderMutexLock lock(&mutex_);
  const auto it = leases_.find(id);
  if (it == leases_.end() || it->second.keys == nullptr) return std::nullopt;
  const auto key = it->second.keys->lower_bound(from);
  return key == it->second.keys->end() ? std::nullopt : std::optional(*key);
}

size_t LessorImpl::size() const {
  absl::ReaderMutexLock lock(&mutex_);
  return leases_.size();
}

bool LessorImpl::primary() const {
  absl::ReaderMutexLock lock(&mutex_);
  return primary_;
}

bool LessorImpl::HasCountdown(LeaseId id) const {
  absl::ReaderMutexLock lock(&mutex_);
  const auto it = leases_.find(id);
  return it != leases_.end() && CountsDown(it->second);
}

absl::StatusOr<int64_t> LessorImpl::Renew(LeaseId id) {
  {
    absl::ReaderMutexLock lock(&mutex_);
    if (!primary_) return NotPrimaryError();
    const auto it = leases_.find(id);
    if (it == leases_.end()) return NotFoundError();
    Lease& lease = it->second;
    const int64_t now = Now();
    if (lease.revoking || lease.expiry() <= now) return EndingError();
    if (!IsShortened(lease) && (!IsLong(lease) || lease.checkpoint_ns != kNotQueued)) {
      lease.SetExpiry(std::max(lease.expiry(), AddSaturated(now, lease.granted_ttl * kSecond)));
      metrics_.renewed.Add();
      return lease.granted_ttl;
    }
  }
  return RenewExclusively(id);
}

void LessorImpl::Extend(LeaseId id) {
  // Exclusive, so that this write cannot undo the later end that a concurrent renewal has promised.
  absl::MutexLock lock(&mutex_);
  const auto it = leases_.find(id);
  if (!primary_ || it == leases_.end()) return;
  Lease& lease = it->second;
  const int64_t now = Now();
  if (lease.expiry() > now)
    lease.SetExpiry(std::max(lease.expiry(), AddSaturated(now, lease.granted_ttl * kSecond)));
}

absl::StatusOr<int64_t> LessorImpl::RenewExclusively(LeaseId id) {
  absl::MutexLock lock(&mutex_);
  if (!primary_) return NotPrimaryError();
  const auto it = leases_.find(id);
  if (it == leases_.end()) return NotFoundError();
  Lease& lease = it->second;
  const int64_t now = Now();
  if (lease.revoking || lease.expiry() <= now) return EndingError();
  // Also where the answer has to wait: the lease must not end meanwhile.
  lease.SetExpiry(std::max(lease.expiry(), AddSaturated(now, lease.granted_ttl * kSecond)));
  lease.checkpoint_ns = kNotQueued;
  if (IsLong(lease)) QueueCheckpoint(id, lease, AddSaturated(now, checkpoint_interval_));
  if (IsShortened(lease) && !IsPlanted(PlantedBug::kRenewalNotLogged)) {
    QueueReset(id, lease);
    return NotLoggedError();
  }
  metrics_.renewed.Add();
  return lease.granted_ttl;
}

int64_t LessorImpl::RemainingSeconds(const Lease& lease) const {
  if (!primary_) return lease.TtlForPromotion();
  return std::max<int64_t>(0, (lease.expiry() - Now()) / kSecond);
}

absl::StatusOr<LeaseView> LessorImpl::Get(LeaseId id, bool with_keys) const {
  absl::ReaderMutexLock lock(&mutex_);
  const auto it = leases_.find(id);
  if (it == leases_.end()) return NotFoundError();
  const Lease& lease = it->second;
  if (lease.revoking) return EndingError();
  LeaseView view = {.id = id,
                    .granted_ttl_seconds = lease.granted_ttl,
                    .remaining_ttl_seconds = RemainingSeconds(lease),
                    .keys = {}};
  if (with_keys && lease.keys != nullptr) view.keys.assign(lease.keys->begin(), lease.keys->end());
  return view;
}

std::vector<LeaseId> LessorImpl::List() const {
  std::vector<std::pair<int64_t, LeaseId>> by_time;
  {
    absl::ReaderMutexLock lock(&mutex_);
    by_time.reserve(leases_.size());
    for (const auto& [id, lease] : leases_) {
      if (!lease.revoking) by_time.emplace_back(primary_ ? lease.expiry() : lease.TtlForPromotion(), id);
    }
  }
  std::sort(by_time.begin(), by_time.end());
  std::vector<LeaseId> ids;
  ids.reserve(by_time.size());
  for (const auto& [time, id] : by_time) ids.push_back(id);
  return ids;
}

void LessorImpl::QueueExpiry(LeaseId id, Lease& lease, int64_t when_ns) {
  lease.queued_ns = when_ns;
  expiries_.Push({.when_ns = when_ns, .id = id});
  if (expiries_.size() <= 2 * leases_.size() + kQueueSlack) return;
  std::vector<DueQueue::Entry> entries;
  for (const auto& [i, l] : leases_) entries.push_back({.when_ns = l.queued_ns, .id = i});
  expiries_.Assign(std::move(entries));
}

void LessorImpl::QueueCheckpoint(LeaseId id, Lease& lease, int64_t when_ns) {
  lease.checkpoint_ns = when_ns;
  checkpoints_.Push({.when_ns = when_ns, .id = id});
  if (checkpoints_.size() <= 2 * leases_.size() + kQueueSlack) return;
  std::vector<DueQueue::Entry> entries;
  for (const auto& [i, l] : leases_) {
    if (l.checkpoint_ns != kNotQueued) entries.push_back({.when_ns = l.checkpoint_ns, .id = i});
  }
  checkpoints_.Assign(std::move(entries));
}

void LessorImpl::QueueReset(LeaseId id, Lease& lease) {
  if (!std::exchange(lease.reset_queued, true)) resets_.push_back(id);
}

void LessorImpl::Promote(std::chrono::nanoseconds extend) {
  absl::MutexLock lock(&mutex_);
  primary_ = true;
  const int64_t now = promoted_ns_ = all_due_ns_ = Now();
  served_.SetLeading(now, true);
  const int64_t served = served_.At(now);
  std::vector<DueQueue::Entry> ends;
  ends.reserve(leases_.size());
  std::vector<DueQueue::Entry> checkpoints;
  checkpoints.reserve(leases_.size());
  for (auto& [id, lease] : leases_) {
    int64_t left = AddSaturated(Nanoseconds(lease.TtlForPromotion()), extend.count());
    lease.checkpoint_ns = now;
    if (CountsDown(lease)) {
      left = lease.countdown_end_ns - served;
      if (left < extend.count()) left = std::min(extend.count(), left + extend.count());
      lease.checkpoint_ns = now + kSecond;
    }
    int64_t end = AddSaturated(now, left);
    if (IsPlanted(PlantedBug::kLeaseNotExtended)) end = std::max(now, lease.expiry());
    ends.push_back({.when_ns = end, .id = id});
    checkpoints.push_back({.when_ns = lease.checkpoint_ns, .id = id});
  }
  // Where more end at a time than can be revoked, each waits for its turn.
  std::sort(ends.begin(), ends.end());
  int64_t earliest = now;
  for (DueQueue::Entry& entry : ends) {
    entry.when_ns = std::max(entry.when_ns, earliest);
    earliest = AddSaturated(entry.when_ns, kSecond / kEndsPerSecond);
    Lease& lease = leases_.find(entry.id)->second;
    lease.SetExpiry(entry.when_ns);
    lease.queued_ns = entry.when_ns;
  }
  expiries_.Assign(std::move(ends));
  checkpoints_.Assign(std::move(checkpoints));
}

void LessorImpl::Demote() {
  absl::MutexLock lock(&mutex_);
  primary_ = false;
  expiries_.Clear();
  checkpoints_.Clear();
  resets_.clear();
  served_.SetLeading(Now(), false);
  for (auto& [id, lease] : leases_) {
    lease.countdown_taken = false;
    lease.reset_queued = false;
    lease.queued_ns = kNotQueued;
    lease.checkpoint_ns = kNotQueued;
  }
}

void LessorImpl::Reprieve(std::chrono::nanoseconds grace) {
  absl::MutexLock lock(&mutex_);
  if (!primary_) return;
  const int64_t end = AddSaturated(Now(), grace.count());
  for (auto& [id, lease] : leases_) {
    // Only one that was given out is queued for a time after its end.
    if (lease.queued_ns <= lease.expiry()) lease.SetExpiry(std::max(lease.expiry(), end));
  }
}

std::vector<LeaseId> LessorImpl::TakeExpired(size_t limit) {
  std::vector<LeaseId> expired;
  absl::MutexLock lock(&mutex_);
  const int64_t now = Now();
  while (expired.size() < limit) {
    const std::optional<DueQueue::Entry> due = expiries_.PopDue(now);
    if (!due) break;
    const auto it = leases_.find(due->id);
    if (it == leases_.end() || it->second.queued_ns != due->when_ns)
      continue;  // removed, perhaps granted anew
    Lease& lease = it->second;
    if (lease.expiry() > now) {
      QueueExpiry(due->id, lease, lease.expiry());  // renewed
      continue;
    }
    expired.push_back(due->id);
    QueueExpiry(due->id, lease, AddSaturated(now, kOfferAgainAfter));
  }
  return expired;
}

std::optional<Checkpoint> LessorImpl::TakeCountdown(LeaseId id, Lease& lease, int64_t now) {
  const int64_t due = std::exchange(lease.checkpoint_ns, kNotQueued);
  const int64_t left = lease.expiry() - now;
  if (left <= 0 || lease.reset_queued) return std::nullopt;  // about to be revoked, or being renewed
  // Most renewals leave the queue as it is. What was made due for all leases at once is written regardless.
  const int64_t idle = lease.granted_ttl * kSecond - left;
  if (due > all_due_ns_ && !IsShortened(lease) && idle < checkpoint_interval_) {
    if (IsLong(lease)) QueueCheckpoint(id, lease, now + checkpoint_interval_ - std::max<int64_t>(0, idle));
    return std::nullopt;
  }
  // Where leaders last only seconds, each of them has to leave its progress behind.
  QueueCheckpoint(id, lease, now + std::clamp(now - promoted_ns_, kSecond, checkpoint_interval_));
  lease.countdown_taken = true;
  // What a promotion added is left out, or it would be added again and again.
  const int64_t owed = CountsDown(lease) ? lease.countdown_end_ns - served_.At(now)
                                         : std::min(left, Nanoseconds(lease.TtlForPromotion()));
  return Checkpoint{.id = id, .countdown_seconds = std::max<int64_t>(1, CeilSeconds(owed))};
}

std::vector<Checkpoint> LessorImpl::TakeCountdowns(size_t limit) {
  std::vector<Checkpoint> countdowns;
  absl::MutexLock lock(&mutex_);
  const int64_t now = Now();
  while (use_countdowns_ && countdowns.size() < limit) {
    const std::optional<DueQueue::Entry> due = checkpoints_.PopDue(now);
    if (!due) break;
    const auto it = leases_.find(due->id);
    if (it == leases_.end() || it->second.checkpoint_ns != due->when_ns) continue;
    if (auto countdown = TakeCountdown(due->id, it->second, now)) countdowns.push_back(*countdown);
  }
  return countdowns;
}

void LessorImpl::CountDownAll() {
  absl::MutexLock lock(&mutex_);
  if (!primary_) return;
  all_due_ns_ = Now();
  std::vector<DueQueue::Entry> checkpoints;
  checkpoints.reserve(leases_.size());
  for (auto& [id, lease] : leases_) {
    lease.checkpoint_ns = all_due_ns_;
    checkpoints.push_back({.when_ns = all_due_ns_, .id = id});
  }
  checkpoints_.Assign(std::move(checkpoints));
}

std::vector<Checkpoint> LessorImpl::TakeResets(size_t limit) {
  std::vector<Checkpoint> resets;
  absl::MutexLock lock(&mutex_);
  const auto end = resets_.begin() + static_cast<ptrdiff_t>(std::min(limit, resets_.size()));
  for (auto id = resets_.begin(); id != end; ++id) {
    const auto it = leases_.find(*id);
    if (it != leases_.end() && std::exchange(it->second.reset_queued, false)) resets.push_back({.id = *id});
  }
  resets_.erase(resets_.begin(), end);
  return resets;
}

void LessorImpl::OnReset(std::span<const Checkpoint> resets) {
  absl::MutexLock lock(&mutex_);
  for (const Checkpoint& reset : resets) {
    const auto it = leases_.find(reset.id);
    if (it == leases_.end()) continue;
    it->second.countdown_taken = false;
    it->second.reset_queued = false;
  }
}

void LessorImpl::CheckInvariants() const {
  absl::ReaderMutexLock lock(&mutex_);
  if (!primary_) {
    KVORUM_CHECK(expiries_.size() == 0 && checkpoints_.size() == 0, "queues of a lessor that is not primary");
  }
  size_t queued = 0;
  for (const DueQueue::Entry& entry : expiries_.entries()) {
    const auto it = leases_.find(entry.id);
    if (it != leases_.end() && it->second.queued_ns == entry.when_ns) ++queued;
  }
  for (const auto& [id, lease] : leases_) {
    KVORUM_CHECK(id != LeaseId(0));
    KVORUM_CHECK(lease.granted_ttl >= min_ttl_ && lease.remaining_ttl >= 0, "lease {:x}", id);
    KVORUM_CHECK(lease.keys == nullptr || !lease.keys->empty(), "lease {:x} has an empty set", id);
    KVORUM_CHECK(primary_ == (lease.queued_ns != kNotQueued), "lease {:x}", id);
  }
  KVORUM_CHECK(!primary_ || queued >= leases_.size(), "{} of {} leases are queued", queued, leases_.size());
  KVORUM_CHECK(expiries_.size() <= 2 * leases_.size() + 2 * kQueueSlack || leases_.empty());
}

}  // namespace

absl::Status NotFoundError() { return absl::NotFoundError("lease not found"); }
absl::Status ExistsError() { return absl::AlreadyExistsError("lease already exists"); }
absl::Status TtlTooLargeError() { return absl::OutOfRangeError("too large lease TTL"); }
absl::Status NotPrimaryError() { return absl::FailedPreconditionError("not a primary lessor"); }
absl::Status EndingError() { return absl::UnavailableError("lease is about to be revoked"); }
absl::Status NotLoggedError() {
  return absl::UnavailableError("the lease renewal is waiting to be committed to the Raft log");
}

absl::StatusOr<std::unique_ptr<Lessor>> Lessor::Open(const LessorOptions& options) {
  KVORUM_CHECK(options.backend != nullptr && options.clock != nullptr);
  KVORUM_CHECK(options.min_ttl_seconds > 0 && options.checkpoint_interval.count() > 0);
  auto lessor = std::make_unique<LessorImpl>(options);
  KVORUM_RETURN_IF_ERROR(lessor->Reload());
  return lessor;
}

}  // namespace kvorum::lease
