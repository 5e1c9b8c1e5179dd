#include "kvorum/history.h"

#include <map>
#include <utility>

#include "api/client/changes.h"
#include "api/client/client_impl.h"
#include "api/client/etcd_history.h"
#include "api/client/pages.h"
#include "api/client/too_large.h"
#include "base/byte_sizes.h"
#include "base/record_room.h"
#include "base/status.h"
#include "fmt/format.h"
#include "proto/history.pb.h"

namespace kvorum {
namespace {

constexpr size_t kMaxBytes = size_t{1} << 20;
/// Limits the changes that are buffered when compaction cannot be postponed.
constexpr int64_t kMaxReadAheadBytes = int64_t{512} << 20;

/// Whether the change could take a lock or an election from its holder, or revive one that was released.
bool MayDisturbLock(const KeyValue* now, const KeyValue* then) {
  if (now != nullptr)
    return now->lease != 0 && (then == nullptr || (then->lease != 0 && then->lease != now->lease));
  // etcd's recipes name the key after its lease.
  return then->lease != 0 && then->key.ends_with(fmt::format("/{:x}", then->lease));
}

/// Writes the changes of a rollback, except to keys that have changed concurrently.
class Restorer {
 public:
  Restorer(Client& client, const RollbackOptions& options, RollbackResult* result)
      : client_(client), options_(options), result_(*result) {}

  absl::Status Add(const KeyValue* now, const KeyValue* then) {
    if (then != nullptr && then->lease != 0) {
      KVORUM_ASSIGN_OR_RETURN(const bool is_alive, IsLeaseAlive(then->lease));
      if (!is_alive) return LeaveOut(*then);
    }
    if (MayDisturbLock(now, then)) {
      ++result_.left_out;
      if (options_.on_possible_lock) options_.on_possible_lock(now != nullptr ? *now : *then);
      return absl::OkStatus();
    }
    if (options_.on_change) options_.on_change(now, then);
    if (options_.dry_run) {
      ++result_.changed;
      return absl::OkStatus();
    }
    const std::string& key = now != nullptr ? now->key : then->key;
    const size_t bytes = key.size() + (then != nullptr ? then->value.size() : 0);
    if (steps_.size() >= options_.max_ops || bytes_ + bytes > kMaxBytes) KVORUM_RETURN_IF_ERROR(Flush());
    bytes_ += bytes;
    steps_.push_back({.key = key,
                      .revision = now != nullptr ? now->mod_revision : 0,
                      .then = then != nullptr ? std::optional(*then) : std::nullopt});
    return absl::OkStatus();
  }

  absl::Status Flush() {
    const std::vector<Step> steps = std::exchange(steps_, {});
    bytes_ = 0;
    if (steps.empty()) return absl::OkStatus();
    // NotFound: a lease has ended just now.
    const absl::StatusOr<bool> all = Try(steps);
    if (!all.ok() && !absl::IsNotFound(all.status()) && !client::IsRequestTooLarge(all.status()))
      return all.status();
    if (all.value_or(false)) {
      result_.changed += static_cast<int64_t>(steps.size());
      return absl::OkStatus();
    }
    for (const Step& step : steps) KVORUM_RETURN_IF_ERROR(TryAlone(step));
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

  absl::Status TryAlone(const Step& step) {
    absl::StatusOr<bool> done = Try({step});
    if (client::IsRequestTooLarge(done.status()) && step.then) done = PutWithoutGuard(step, *step.then);
    if (absl::IsNotFound(done.status()) && step.then) return LeaveOut(*step.then);
    KVORUM_RETURN_IF_ERROR(done.status());
    if (*done) {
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
    absl::StatusOr<bool> is_back = Try({back});
    if (client::IsRequestTooLarge(is_back.status()) && back.then) is_back = PutWithoutGuard(back, *back.then);
    KVORUM_RETURN_IF_ERROR(is_back.status());
    return false;
  }

  absl::StatusOr<bool> Try(const std::vector<Step>& steps) {
    TxnSpec txn;
    for (const Step& step : steps) {
      txn.when.push_back(ModRevision(step.key) == step.revision);
      txn.then.push_back(step.then ? Op::Put(step.key, step.then->value, {.lease = step.then->lease})
                                   : Op::Delete(step.key));
    }
    KVORUM_ASSIGN_OR_RETURN(const TxnResult done, client_.Txn(txn).Wait());
    return done.succeeded;
  }

  absl::StatusOr<bool> IsLeaseAlive(int64_t lease) {
    if (const auto known = leases_.find(lease); known != leases_.end()) return known->second;
    KVORUM_ASSIGN_OR_RETURN(const LeaseInfo info, client_.LookUpLease(lease, false).Wait());
    return leases_[lease] = info.remaining_seconds >= 0;
  }

  Client& client_;
  const RollbackOptions& options_;
  RollbackResult& result_;
  std::vector<Step> steps_;
  size_t bytes_ = 0;
  std::map<int64_t, bool> leases_;
};

std::shared_ptr<client::Pages> PagesAt(const Client::Impl& impl, const KeyRange& keys, int64_t revision) {
  return std::make_shared<client::Pages>(impl.cluster, impl.encoder.Range(keys, {.revision = revision}),
                                         client::Pages::Options{.call = {.timeout = impl.timeout}});
}

/// The current and the earlier version of a key; null for a missing key.
struct Difference {
  std::unique_ptr<KeyValue> now;
  std::unique_ptr<KeyValue> then;

  /// How much the database grows when the key is restored.
  int64_t bytes() const {
    constexpr int64_t kOtherFields = 48;
    return RoomFor(kOtherFields +
                   (then ? std::ssize(then->key) + std::ssize(then->value) : std::ssize(now->key)));
  }
};

/// Protects both revisions from compaction while reading. Returns the revision that `as_of` resolves to.
absl::StatusOr<int64_t> ForEachDifference(const Client::Impl& impl, const KeyRange& keys, int64_t revision,
                                          int64_t as_of, absl::FunctionRef<absl::Status(Difference)> visit) {
  const auto decode = [&impl](mvccpb::KeyValue* pair) {
    return pair == nullptr ? nullptr : std::make_unique<KeyValue>(impl.encoder.Decode(*pair));
  };
  client::PairReader then_pairs(PagesAt(impl, keys, revision));
  client::PairReader now_pairs(PagesAt(impl, keys, as_of));
  then_pairs.HoldHistory();
  now_pairs.HoldHistory();
  KVORUM_RETURN_IF_ERROR(
      client::ForEachOfBoth(then_pairs, now_pairs, [&](mvccpb::KeyValue* then, mvccpb::KeyValue* now) {
        const bool is_same = then != nullptr && now != nullptr && now->value() == then->value() &&
                             now->lease() == then->lease();
        return is_same ? absl::OkStatus() : visit({.now = decode(now), .then = decode(then)});
      }));
  return now_pairs.revision();
}

/// A rollback that filled the database would end half done, and the cluster would then compact the other
/// half.
absl::Status CheckQuota(const Client::Impl& impl, const KeyRange& keys, int64_t revision, int64_t as_of,
                        const kvorumpb::HoldResponse& hold) {
  if (hold.room_bytes() == 0 || hold.room_bytes() > hold.database_bytes_in_use()) return absl::OkStatus();
  PlainBytes bytes;
  KVORUM_RETURN_IF_ERROR(
      ForEachDifference(impl, keys, revision, as_of, [&bytes](const Difference& difference) {
        bytes = bytes + difference.bytes();
        return absl::OkStatus();
      }).status());
  // A small rollback is attempted even in the last tenth of the quota.
  if (IfUncompressed(bytes) <= StoredBytes(std::max<int64_t>(hold.room_bytes(), kMaxBytes)))
    return absl::OkStatus();
  return absl::ResourceExhaustedError(
      fmt::format("this rollback would write {} bytes, and the database has room for {}; nothing was "
                  "changed. Save the keys with `export --rev {}`, or raise the setting quota-backend-bytes",
                  bytes, hold.room_bytes(), revision));
}

}  // namespace

absl::Status client::ForEachChange(Client& client, const std::string& key, size_t limit,
                                   absl::FunctionRef<void(Change)> visit) {
  const std::shared_ptr<Client::Impl> impl = client.impl();
  size_t visited = 0;
  for (int64_t before = 0; visited < limit;) {
    kvorumpb::ChangesRequest request;
    request.set_key(impl->encoder.Key(key));
    request.set_before(before);
    request.set_limit(static_cast<int64_t>(std::min<size_t>(limit - visited, INT64_MAX)));
    auto rpc = impl->Make<kvorumpb::ChangesResponse, kvorumpb::ChangesResponse>(
        "/kvorumpb.History/Changes", std::move(request), client::Retry::kYes,
        [](auto& response) { return std::move(response); });
    absl::StatusOr<kvorumpb::ChangesResponse> response = std::move(rpc).Wait();
    if (absl::IsUnimplemented(response.status())) {
      KVORUM_ASSIGN_OR_RETURN(std::vector<Change> changes, HistoryOnEtcd(client, key, limit));
      for (size_t i = visited; i < changes.size(); ++i) visit(std::move(changes[i]));
      break;
    }
    if (!response.ok()) return response.status();
    for (kvorumpb::Change& encoded : *response->mutable_changes()) {
      Change change{
          .event = impl->encoder.Decode(*encoded.mutable_event()), .time = {}, .user = encoded.user()};
      if (encoded.unix_seconds() != 0) {
        change.time = std::chrono::system_clock::time_point(std::chrono::seconds(encoded.unix_seconds()));
      }
      before = change.event.pair.mod_revision;
      ++visited;
      visit(std::move(change));
    }
    if (!response->more()) break;
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<Change>> HistoryOf(Client& client, const std::string& key, size_t most) {
  std::vector<Change> changes;
  KVORUM_RETURN_IF_ERROR(client::ForEachChange(
      client, key, most, [&changes](Change change) { changes.push_back(std::move(change)); }));
  return changes;
}

absl::StatusOr<int64_t> RevisionAt(Client& client, std::chrono::system_clock::time_point time) {
  kvorumpb::AtRequest request;
  request.set_unix_seconds(std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count());
  return client.impl()
      ->Make<int64_t, kvorumpb::AtResponse>(
          "/kvorumpb.History/At", std::move(request), client::Retry::kYes,
          [](auto& response) { return std::min(response.revision(), response.header().revision()); })
      .Wait();
}

absl::StatusOr<RollbackResult> Rollback(Client& client, const KeyRange& keys, int64_t revision,
                                        const RollbackOptions& options) {
  if (revision <= 0) return absl::InvalidArgumentError("a rollback needs a target revision");
  if (options.as_of > 0 && options.as_of < revision)
    return absl::InvalidArgumentError("the revision of the preview is before the target revision");
  RollbackResult result;
  Restorer restorer(client, options, &result);
  const Client::Impl& impl = *client.impl();
  bool reads_ahead = false;
  if (!options.dry_run) {
    // The reader's own hold enters the Raft log after this one, and so after any pending compaction.
    const absl::StatusOr<kvorumpb::HoldResponse> hold =
        PagesAt(impl, keys, revision)->Hold(kvorumpb::HoldRequest::BEGUN);
    if (!hold.ok() && !absl::IsUnimplemented(hold.status())) return hold.status();
    if (hold.ok()) KVORUM_RETURN_IF_ERROR(CheckQuota(impl, keys, revision, options.as_of, *hold));
    reads_ahead = !hold.ok() || hold->may_be_ignored();
  }
  // History that is not held may be compacted at any time, so everything is read before the first write.
  std::vector<Difference> ahead;
  int64_t bytes = 0;
  const auto take = [&](Difference difference) {
    if (!reads_ahead) return restorer.Add(difference.now.get(), difference.then.get());
    bytes += difference.bytes() + (difference.now ? std::ssize(difference.now->value) : 0);
    ahead.push_back(std::move(difference));
    return bytes <= kMaxReadAheadBytes
               ? absl::OkStatus()
               : absl::ResourceExhaustedError(
                     "members that run etcd cannot postpone compaction, and these "
                     "changes exceed 512 MiB; nothing was changed. Roll back smaller prefixes");
  };
  KVORUM_ASSIGN_OR_RETURN(result.as_of, ForEachDifference(impl, keys, revision, options.as_of, take));
  for (const Difference& difference : ahead)
    KVORUM_RETURN_IF_ERROR(restorer.Add(difference.now.get(), difference.then.get()));
  KVORUM_RETURN_IF_ERROR(restorer.Flush());
  // After an error, the hold expires instead.
  if (!options.dry_run) PagesAt(impl, keys, revision)->Hold(kvorumpb::HoldRequest::DONE).IgnoreError();
  return result;
}

}  // namespace kvorum
