#include "api/client/rollback.h"

#include <map>
#include <span>
#include <utility>

#include "api/client/client_impl.h"
#include "api/client/too_large.h"
#include "base/byte_sizes.h"
#include "base/lock_key.h"
#include "base/record_room.h"
#include "base/status.h"
#include "fmt/format.h"
#include "proto/history.pb.h"

namespace kvorum::client {
namespace {

/// What fits into a request with the default limits of etcd and Kvorum.
constexpr size_t kMaxBytes = 1500 << 10;
constexpr size_t kBytesPerStep = 40;
/// A transaction's limit on operations falls with each level of nesting, so steps form a tree of three
/// levels.
constexpr size_t kFanOut = 20;
constexpr size_t kMaxSteps = kFanOut * kFanOut * kFanOut;
/// Limits the changes that are buffered before the first write.
constexpr int64_t kMaxReadAheadBytes = int64_t{512} << 20;

/// Whether the change could take a lock or an election from its holder, or revive one that was released.
bool MayDisturbLock(const KeyValue* now, const KeyValue* then) {
  if (now != nullptr)
    return now->lease != 0 && (then == nullptr || (then->lease != 0 && then->lease != now->lease));
  return IsLockKey(then->key, then->lease);
}

/// Writes the changes of a rollback, except to keys that have changed concurrently.
class Restorer {
 public:
  Restorer(Client& client, const RollbackScope& scope, const RollbackOptions& options, RollbackResult* result)
      : client_(client), scope_(scope), options_(options), result_(*result) {}

  absl::Status Add(const KeyValue* now, const KeyValue* then) {
    if (then != nullptr && then->lease != 0) {
      KVORUM_ASSIGN_OR_RETURN(const bool is_alive, IsLeaseAlive(then->lease));
      if (!is_alive) return LeaveOut(*then);
    }
    if (MayDisturbLock(now, then) || (scope_.spares_leased_keys && now != nullptr && now->lease != 0)) {
      ++result_.left_out;
      if (options_.on_possible_lock) options_.on_possible_lock(now != nullptr ? *now : *then);
      return absl::OkStatus();
    }
    if (options_.on_change) options_.on_change(now, then);
    const std::string& key = now != nullptr ? now->key : then->key;
    const size_t bytes = kBytesPerStep + 2 * key.size() + (then != nullptr ? then->value.size() : 0);
    const size_t max_steps = options_.max_ops == 0 ? kMaxSteps : std::min(options_.max_ops, kMaxSteps);
    if (steps_.size() >= max_steps || bytes_ + bytes > kMaxBytes) KVORUM_RETURN_IF_ERROR(Flush());
    bytes_ += bytes;
    steps_.push_back({.key = key,
                      .revision = now != nullptr ? std::min(now->mod_revision, scope_.start_revision) : 0,
                      .then = then != nullptr ? std::optional(*then) : std::nullopt});
    return absl::OkStatus();
  }

  absl::Status Flush() {
    const std::vector<Step> steps = std::exchange(steps_, {});
    bytes_ = 0;
    if (steps.empty()) return absl::OkStatus();
    if (!options_.dry_run) return Write(steps);
    result_.changed += std::ssize(steps);
    ++result_.transactions;
    return absl::OkStatus();
  }

 private:
  struct Step {
    std::string key;
    int64_t revision = 0;  ///< the expected mod revision; 0 for a missing key
    std::optional<KeyValue> then;
  };

  absl::Status LeaveOut(const KeyValue& then) {
    ++result_.left_out;
    if (options_.on_left_out) options_.on_left_out(then);
    return absl::OkStatus();
  }

  /// Uses one transaction, unless the member refuses that as too large, or a lease has ended just now.
  absl::Status Write(std::span<const Step> steps) {
    const absl::StatusOr<TxnResult> done = client_.Txn(TxnOf(steps)).Wait();
    if (done.ok()) {
      ++result_.transactions;
      return Count(steps, *done);
    }
    const absl::Status& error = done.status();
    if (!absl::IsNotFound(error) && !IsRequestTooLarge(error) &&
        !absl::StrContains(error.message(), "too many operations"))
      return error;
    if (steps.size() > 1) {
      if (scope_.on_split) scope_.on_split();
      KVORUM_RETURN_IF_ERROR(Write(steps.first(steps.size() / 2)));
      return Write(steps.subspan(steps.size() / 2));
    }
    const Step& step = steps.front();
    if (!step.then) return error;
    const absl::StatusOr<bool> is_done = absl::IsNotFound(error) ? error : PutWithoutGuard(step, *step.then);
    if (absl::IsNotFound(is_done.status())) return LeaveOut(*step.then);
    KVORUM_RETURN_IF_ERROR(is_done.status());
    ++result_.transactions;
    return Count(step, *is_done);
  }

  static size_t GroupSize(size_t steps) {
    size_t size = 1;
    while (size * kFanOut < steps) size *= kFanOut;
    return size;
  }

  /// Each step has a condition of its own, so that a concurrent write fails only that step.
  static TxnSpec TxnOf(std::span<const Step> steps) {
    TxnSpec txn;
    if (const Step& step = steps.front(); steps.size() == 1) {
      txn.when.push_back(ModRevision(step.key) == step.revision);
      txn.then.push_back(step.then ? Op::Put(step.key, step.then->value, {.lease = step.then->lease})
                                   : Op::Delete(step.key));
      return txn;
    }
    const size_t size = GroupSize(steps.size());
    for (size_t at = 0; at < steps.size(); at += size)
      txn.then.push_back(Op::Txn(TxnOf(steps.subspan(at, std::min(size, steps.size() - at)))));
    return txn;
  }

  absl::Status Count(std::span<const Step> steps, const TxnResult& done) {
    if (steps.size() == 1) return Count(steps.front(), done.succeeded);
    const size_t size = GroupSize(steps.size());
    for (size_t at = 0, part = 0; at < steps.size(); at += size, ++part) {
      const auto* const inner =
          part < done.parts.size() ? std::get_if<std::shared_ptr<TxnResult>>(&done.parts[part]) : nullptr;
      if (inner == nullptr) return absl::InternalError("the response to a transaction lacks a part");
      KVORUM_RETURN_IF_ERROR(Count(steps.subspan(at, std::min(size, steps.size() - at)), **inner));
    }
    return absl::OkStatus();
  }

  absl::Status Count(const Step& step, bool is_done) {
    if (is_done) {
      ++result_.changed;
      return absl::OkStatus();
    }
    // The change may be that of an earlier run.
    KVORUM_ASSIGN_OR_RETURN(const std::optional<KeyValue> now, Read(step.key, 0));
    const bool is_back = now && step.then ? now->value == step.then->value && now->lease == step.then->lease
                                          : !now && !step.then;
    if (!is_back) result_.conflicts.push_back(step.key);
    return absl::OkStatus();
  }

  absl::StatusOr<std::optional<KeyValue>> Read(const std::string& key, int64_t revision) {
    KVORUM_ASSIGN_OR_RETURN(GetResult found, client_.Get(KeyRange::Key(key), {.revision = revision}).Wait());
    return found.pairs.empty() ? std::nullopt : std::optional(std::move(found.pairs.front()));
  }

  /// For a value that is too large for a transaction. Reads the key before and after the put, and restores a
  /// concurrent change that the put overwrote.
  absl::StatusOr<bool> PutWithoutGuard(const Step& step, const KeyValue& then) {
    KVORUM_ASSIGN_OR_RETURN(const std::optional<KeyValue> now, Read(step.key, 0));
    if ((now ? now->mod_revision : 0) != step.revision) return false;
    KVORUM_ASSIGN_OR_RETURN(const PutResult put,
                            client_.Put(step.key, then.value, {.lease = then.lease}).Wait());
    KVORUM_ASSIGN_OR_RETURN(std::optional<KeyValue> replaced, Read(step.key, put.revision - 1));
    if ((replaced ? replaced->mod_revision : 0) == step.revision) return true;
    const Step back{.key = step.key, .revision = put.revision, .then = std::move(replaced)};
    absl::StatusOr<bool> is_back = Try(back);
    if (IsRequestTooLarge(is_back.status()) && back.then) is_back = PutWithoutGuard(back, *back.then);
    KVORUM_RETURN_IF_ERROR(is_back.status());
    return false;
  }

  absl::StatusOr<bool> Try(const Step& step) {
    KVORUM_ASSIGN_OR_RETURN(const TxnResult done, client_.Txn(TxnOf(std::span(&step, 1))).Wait());
    return done.succeeded;
  }

  absl::StatusOr<bool> IsLeaseAlive(int64_t lease) {
    if (const auto known = leases_.find(lease); known != leases_.end()) return known->second;
    KVORUM_ASSIGN_OR_RETURN(const LeaseInfo info, client_.LookUpLease(lease, false).Wait());
    return leases_[lease] = info.remaining_seconds >= 0;
  }

  Client& client_;
  const RollbackScope& scope_;
  const RollbackOptions& options_;
  RollbackResult& result_;
  std::vector<Step> steps_;
  size_t bytes_ = 0;
  std::map<int64_t, bool> leases_;
};

std::shared_ptr<Pages> PagesAt(const Client::Impl& impl, const KeyRange& keys, int64_t revision) {
  return std::make_shared<Pages>(impl.cluster, impl.encoder.Range(keys, {.revision = revision}),
                                 Pages::Options{.call = {.timeout = impl.timeout}});
}

/// How much the database grows when the key is restored.
int64_t GrowthOf(const KeyVersions& versions) {
  constexpr int64_t kOtherFields = 48;
  return RoomFor(kOtherFields + std::ssize(versions.key()) +
                 (versions.then ? std::ssize(versions.then->value) : 0));
}

/// Compares the keys of a scope at two revisions, and protects both from compaction meanwhile.
class Comparison {
 public:
  Comparison(const Client::Impl& impl, const RollbackScope& scope, int64_t revision)
      : impl_(impl), scope_(scope), revision_(revision) {}

  /// Visits the unchanged keys too. Returns the revision that `as_of` resolves to.
  absl::StatusOr<int64_t> ForEachKey(int64_t as_of,
                                     absl::FunctionRef<absl::Status(KeyVersions)> visit) const {
    const auto decode = [this](mvccpb::KeyValue* pair) {
      return pair == nullptr ? nullptr : std::make_unique<KeyValue>(impl_.encoder.Decode(*pair));
    };
    for (const KeyRange& range : scope_.ranges) {
      const std::unique_ptr<PairSource> earlier =
          scope_.read_earlier ? scope_.read_earlier(range) : Read(range, revision_);
      const std::unique_ptr<PairReader> current = Read(range, as_of);
      KVORUM_RETURN_IF_ERROR(
          ForEachOfBoth(*earlier, *current, [&](mvccpb::KeyValue* then, mvccpb::KeyValue* now) {
            return visit({.now = decode(now), .then = decode(then)});
          }));
      as_of = current->revision();
    }
    return as_of;
  }

  /// Marks the beginning or the end of the rollback. A state from outside the cluster needs no protection,
  /// but the response also describes the cluster.
  absl::StatusOr<kvorumpb::HoldResponse> Hold(kvorumpb::HoldRequest::Rollback step) const {
    const KeyRange& range = scope_.ranges.front();
    if (!scope_.read_earlier) return PagesAt(impl_, range, revision_)->Hold(step);
    KVORUM_ASSIGN_OR_RETURN(
        const auto current,
        impl_.cluster->Await<etcdserverpb::RangeResponse>(
            "/etcdserverpb.KV/Range", impl_.encoder.Range(range, {.limit = 1, .keys_only = true}),
            {.timeout = impl_.timeout}));
    return PagesAt(impl_, range, current.header().revision())->Hold();
  }

  /// A rollback that filled the database would end half done, and the cluster would then compact the other
  /// half.
  absl::Status CheckQuota(int64_t as_of, const kvorumpb::HoldResponse& hold) const {
    if (hold.room_bytes() == 0) return absl::OkStatus();
    if (!scope_.read_earlier && hold.room_bytes() > hold.database_bytes_in_use()) return absl::OkStatus();
    PlainBytes bytes;
    const auto add = [&bytes](const KeyVersions& versions) {
      if (versions.differ()) bytes = bytes + GrowthOf(versions);
      return absl::OkStatus();
    };
    KVORUM_RETURN_IF_ERROR(ForEachKey(as_of, add).status());
    // A small rollback is attempted even in the last tenth of the quota.
    if (IfUncompressed(bytes) <= StoredBytes(std::max<int64_t>(hold.room_bytes(), 1 << 20)))
      return absl::OkStatus();
    return absl::ResourceExhaustedError(fmt::format(
        "this rollback would write {} bytes, and the database has room for {}; nothing was changed. {}, or "
        "raise the setting quota-backend-bytes",
        bytes, hold.room_bytes(),
        scope_.read_earlier ? "Free space" : fmt::format("Save the keys with `export --rev {}`", revision_)));
  }

 private:
  std::unique_ptr<PairReader> Read(const KeyRange& range, int64_t revision) const {
    auto reader = std::make_unique<PairReader>(PagesAt(impl_, range, revision));
    reader->Select(scope_.seek);
    reader->HoldHistory();
    return reader;
  }

  const Client::Impl& impl_;
  const RollbackScope& scope_;
  const int64_t revision_;
};

absl::Status ReadAheadLimitError(bool is_arranged) {
  return absl::ResourceExhaustedError(
      fmt::format("{}, and these changes exceed 512 MiB; nothing was changed. Roll back smaller prefixes",
                  is_arranged ? "the keys must be sorted in memory"
                              : "members that run etcd cannot postpone compaction"));
}

}  // namespace

absl::StatusOr<RollbackResult> RollBack(Client& client, const RollbackScope& scope, int64_t revision,
                                        const RollbackOptions& options) {
  if (!scope.read_earlier) {
    if (revision <= 0) return absl::InvalidArgumentError("a rollback needs a target revision");
    if (options.as_of > 0 && options.as_of < revision)
      return absl::InvalidArgumentError("the revision of the preview is before the target revision");
  }
  const Comparison comparison(*client.impl(), scope, revision);
  bool is_arranged = false;
  bool reads_ahead = false;
  if (!options.dry_run) {
    // The reader's own hold enters the Raft log after this one, and so after any pending compaction.
    const absl::StatusOr<kvorumpb::HoldResponse> hold = comparison.Hold(kvorumpb::HoldRequest::BEGUN);
    if (!hold.ok() && !absl::IsUnimplemented(hold.status())) return hold.status();
    if (hold.ok()) KVORUM_RETURN_IF_ERROR(comparison.CheckQuota(options.as_of, *hold));
    // History that is not held may be compacted at any time, so everything is read before the first write.
    reads_ahead = !hold.ok() || hold->may_be_ignored();
  }
  RollbackResult result;
  Restorer restorer(client, scope, options, &result);
  std::vector<KeyVersions> ahead;
  int64_t bytes = 0;
  const auto write_ahead = [&] {
    for (const KeyVersions& versions : std::exchange(ahead, {})) {
      if (versions.differ()) KVORUM_RETURN_IF_ERROR(restorer.Add(versions.now.get(), versions.then.get()));
    }
    return absl::OkStatus();
  };
  bool is_scanned = false;
  const auto refuse_arranging = [&] {
    const auto refuse = [&scope](const KeyVersions& versions) {
      return scope.needs_arranging(versions) ? ReadAheadLimitError(/*is_arranged=*/true) : absl::OkStatus();
    };
    return comparison.ForEachKey(options.as_of, refuse).status();
  };
  const auto take = [&](KeyVersions versions) {
    const bool needs_arranging = scope.arrange && scope.needs_arranging(versions);
    if (!needs_arranging && !versions.differ()) return absl::OkStatus();
    is_arranged = is_arranged || needs_arranging;
    const bool must_wait = reads_ahead || is_arranged;
    // A later key may cause a refusal, so writes also wait for as long as the memory allows.
    if (!must_wait && (!scope.arrange || bytes > kMaxReadAheadBytes)) {
      if (scope.arrange && !std::exchange(is_scanned, true)) KVORUM_RETURN_IF_ERROR(refuse_arranging());
      ahead.push_back(std::move(versions));
      return write_ahead();
    }
    bytes += GrowthOf(versions) + (versions.now ? std::ssize(versions.now->value) : 0);
    ahead.push_back(std::move(versions));
    return bytes <= kMaxReadAheadBytes || !must_wait ? absl::OkStatus() : ReadAheadLimitError(is_arranged);
  };
  KVORUM_ASSIGN_OR_RETURN(result.as_of, comparison.ForEachKey(options.as_of, take));
  if (scope.arrange) KVORUM_RETURN_IF_ERROR(scope.arrange(ahead));
  KVORUM_RETURN_IF_ERROR(write_ahead());
  KVORUM_RETURN_IF_ERROR(restorer.Flush());
  // After an error, the hold expires instead.
  if (!options.dry_run && !scope.read_earlier) comparison.Hold(kvorumpb::HoldRequest::DONE).IgnoreError();
  return result;
}

}  // namespace kvorum::client
