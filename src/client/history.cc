#include "kvorum/history.h"

#include <map>
#include <utility>

#include "base/status.h"
#include "client/client_impl.h"
#include "client/etcd_history.h"
#include "client/pages.h"
#include "fmt/format.h"
#include "proto/history.pb.h"

namespace kvorum {
namespace {

constexpr size_t kMaxBytes = size_t{1} << 20;

/// Writes changes that hold only if nobody was quicker.
class Restorer {
 public:
  Restorer(Client& client, const RollbackOptions& options, RollbackResult* result)
      : client_(client), options_(options), result_(*result) {}

  absl::Status Add(const KeyValue* now, const KeyValue* then) {
    if (then != nullptr && then->lease != 0) {
      KVORUM_ASSIGN_OR_RETURN(const bool lives, Lives(then->lease));
      if (!lives) return LeaveOut(*then);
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
                      .guard = now != nullptr ? ModRevision(key) == now->mod_revision : Version(key) == 0,
                      .then = then != nullptr ? std::optional(*then) : std::nullopt});
    return absl::OkStatus();
  }

  absl::Status Flush() {
    const std::vector<Step> steps = std::exchange(steps_, {});
    bytes_ = 0;
    if (steps.empty()) return absl::OkStatus();
    // NotFound: a lease has ended just now.
    const absl::StatusOr<bool> all = Try(steps);
    if (!all.ok() && !absl::IsNotFound(all.status())) return all.status();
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
    Condition guard;
    std::optional<KeyValue> then;
  };

  absl::Status LeaveOut(const KeyValue& then) {
    ++result_.left_out;
    if (options_.on_left_out) options_.on_left_out(then);
    return absl::OkStatus();
  }

  absl::Status TryAlone(const Step& step) {
    const absl::StatusOr<bool> done = Try({step});
    if (absl::IsNotFound(done.status()) && step.then) return LeaveOut(*step.then);
    if (done.ok()) *done ? static_cast<void>(++result_.changed) : result_.conflicts.push_back(step.key);
    return done.status();
  }

  absl::StatusOr<bool> Try(const std::vector<Step>& steps) {
    TxnSpec txn;
    for (const Step& step : steps) {
      txn.when.push_back(step.guard);
      txn.then.push_back(step.then ? Op::Put(step.key, step.then->value, {.lease = step.then->lease})
                                   : Op::Delete(step.key));
    }
    KVORUM_ASSIGN_OR_RETURN(const TxnResult done, client_.Txn(txn).Wait());
    return done.succeeded;
  }

  absl::StatusOr<bool> Lives(int64_t lease) {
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

/// A rollback that filled the database would end half done, and the cluster would then compact the other
/// half.
absl::Status CheckRoom(Client& client, const KeyRange& keys, int64_t revision, int64_t as_of) {
  constexpr int64_t kRecordOverhead = 60;
  const absl::StatusOr<kvorumpb::HoldResponse> held = PagesAt(*client.impl(), keys, revision)->Hold();
  if (absl::IsUnimplemented(held.status())) return absl::OkStatus();
  if (!held.ok() || held->room_bytes() == 0 || held->room_bytes() > held->database_bytes_in_use())
    return held.status();
  int64_t bytes = 0;
  RollbackOptions count{.dry_run = true, .as_of = as_of};
  count.on_change = [&bytes](const KeyValue* now, const KeyValue* then) {
    bytes += kRecordOverhead +
             static_cast<int64_t>(then != nullptr ? then->key.size() + then->value.size() : now->key.size());
  };
  KVORUM_RETURN_IF_ERROR(Rollback(client, keys, revision, count).status());
  if (bytes <= held->room_bytes()) return absl::OkStatus();
  return absl::ResourceExhaustedError(fmt::format(
      "this rollback would write {} bytes, and the database has room for {}; nothing was changed. Pause the "
      "cluster, so that it keeps the history, try again, and resume. If there is still no room, raise "
      "--quota-backend-bytes",
      bytes, held->room_bytes()));
}

}  // namespace

absl::StatusOr<std::vector<Change>> HistoryOf(Client& client, const std::string& key, size_t most) {
  const std::shared_ptr<Client::Impl> impl = client.impl();
  std::vector<Change> changes;
  for (int64_t before = 0; changes.size() < most;) {
    kvorumpb::ChangesRequest request;
    request.set_key(impl->encoder.Key(key));
    request.set_before(before);
    request.set_limit(static_cast<int64_t>(most - changes.size()));
    auto asked = impl->Make<kvorumpb::ChangesResponse, kvorumpb::ChangesResponse>(
        "/kvorumpb.History/Changes", std::move(request), client::Repeat::kYes,
        [](auto& response) { return std::move(response); });
    absl::StatusOr<kvorumpb::ChangesResponse> response = std::move(asked).Wait();
    if (absl::IsUnimplemented(response.status())) return client::HistoryOnEtcd(client, key, most);
    if (!response.ok()) return response.status();
    for (kvorumpb::Change& told : *response->mutable_changes()) {
      Change change{.event = impl->encoder.Decode(*told.mutable_event()), .time = {}, .user = told.user()};
      if (told.unix_seconds() != 0) {
        change.time = std::chrono::system_clock::time_point(std::chrono::seconds(told.unix_seconds()));
      }
      before = change.event.pair.mod_revision;
      changes.push_back(std::move(change));
    }
    if (!response->more()) break;
  }
  return changes;
}

absl::StatusOr<int64_t> RevisionAt(Client& client, std::chrono::system_clock::time_point time) {
  kvorumpb::AtRequest request;
  request.set_unix_seconds(std::chrono::floor<std::chrono::seconds>(time.time_since_epoch()).count());
  return client.impl()
      ->Make<int64_t, kvorumpb::AtResponse>(
          "/kvorumpb.History/At", std::move(request), client::Repeat::kYes,
          [](auto& response) { return std::min(response.revision(), response.header().revision()); })
      .Wait();
}

absl::StatusOr<RollbackResult> Rollback(Client& client, const KeyRange& keys, int64_t revision,
                                        const RollbackOptions& options) {
  if (revision <= 0) return absl::InvalidArgumentError("a rollback needs a revision to go back to");
  RollbackResult result;
  Restorer restorer(client, options, &result);
  const Client::Impl& impl = *client.impl();
  // The reader's own hold follows this one in the log, and so any compaction that was on its way.
  if (!options.dry_run) KVORUM_RETURN_IF_ERROR(CheckRoom(client, keys, revision, options.as_of));
  const auto decode = [&impl](mvccpb::KeyValue* pair) {
    return pair == nullptr ? nullptr : std::make_unique<KeyValue>(impl.encoder.Decode(*pair));
  };
  client::PairReader then_pairs(PagesAt(impl, keys, revision));
  client::PairReader now_pairs(PagesAt(impl, keys, options.as_of));
  then_pairs.HoldHistory();
  now_pairs.HoldHistory();
  KVORUM_RETURN_IF_ERROR(
      client::ForEachOfBoth(then_pairs, now_pairs, [&](mvccpb::KeyValue* then, mvccpb::KeyValue* now) {
        const bool is_same = then != nullptr && now != nullptr && now->value() == then->value() &&
                             now->lease() == then->lease();
        return is_same ? absl::OkStatus() : restorer.Add(decode(now).get(), decode(then).get());
      }));
  result.as_of = now_pairs.revision();
  KVORUM_RETURN_IF_ERROR(restorer.Flush());
  return result;
}

}  // namespace kvorum
