#include "kvorum/history.h"

#include <map>
#include <utility>

#include "base/status.h"
#include "client/client_impl.h"
#include "proto/history.pb.h"

namespace kvorum {
namespace {

constexpr int64_t kPageKeys = 500;
constexpr size_t kMaxBytes = size_t{1} << 20;

/// By points of time, as any member of etcd can be asked: back to where the key was created.
absl::StatusOr<std::vector<Change>> StepBack(Client& client, const std::string& key, size_t most) {
  std::vector<Change> changes;
  for (int64_t revision = 0; changes.size() < most;) {
    const absl::StatusOr<GetResult> found = client.Get(key, {.revision = revision}).Wait();
    if (absl::IsOutOfRange(found.status()) && !changes.empty()) break;  // compacted
    if (!found.ok()) return found.status();
    if (found->first() == nullptr) break;
    const KeyValue& pair = *found->first();
    changes.push_back(
        {.event = {.type = Event::Type::kPut, .pair = pair, .previous = {}}, .time = {}, .user = {}});
    if (pair.version <= 1) break;
    revision = pair.mod_revision - 1;
  }
  return changes;
}

/// The keys of a range as they were at one revision, one after the other.
class Pairs {
 public:
  Pairs(Client& client, const KeyRange& keys, int64_t revision)
      : client_(client), begin_(keys.begin()), end_(keys.end()), revision_(revision) {}

  /// Null at the end.
  absl::StatusOr<const KeyValue*> Next() {
    if (at_ == page_.pairs.size() && (page_.more || !begun_)) {
      begun_ = true;
      const KeyRange range = end_.empty() ? KeyRange::Key(begin_) : KeyRange::Between(begin_, end_);
      KVORUM_ASSIGN_OR_RETURN(page_, client_.Get(range, {.revision = revision_, .limit = kPageKeys}).Wait());
      if (revision_ == 0) revision_ = page_.revision;
      if (!page_.pairs.empty()) begin_ = page_.pairs.back().key + '\0';
      at_ = 0;
    }
    return at_ == page_.pairs.size() ? nullptr : &page_.pairs[at_++];
  }
  /// REQUIRES: Next was OK
  int64_t revision() const { return revision_; }

 private:
  Client& client_;
  std::string begin_;
  const std::string end_;
  int64_t revision_;
  GetResult page_;
  size_t at_ = 0;
  bool begun_ = false;
};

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
    if (absl::IsUnimplemented(response.status())) return StepBack(client, key, most);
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
  Pairs now_pairs(client, keys, options.as_of);
  Pairs then_pairs(client, keys, revision);
  KVORUM_ASSIGN_OR_RETURN(const KeyValue* then, then_pairs.Next());
  KVORUM_ASSIGN_OR_RETURN(const KeyValue* now, now_pairs.Next());
  result.as_of = now_pairs.revision();
  while (now != nullptr || then != nullptr) {
    const int order = now == nullptr ? 1 : then == nullptr ? -1 : now->key.compare(then->key);
    if (order != 0 || now->value != then->value || now->lease != then->lease) {
      KVORUM_RETURN_IF_ERROR(restorer.Add(order <= 0 ? now : nullptr, order >= 0 ? then : nullptr));
    }
    if (order <= 0) {
      KVORUM_ASSIGN_OR_RETURN(now, now_pairs.Next());
    }
    if (order >= 0) {
      KVORUM_ASSIGN_OR_RETURN(then, then_pairs.Next());
    }
  }
  KVORUM_RETURN_IF_ERROR(restorer.Flush());
  return result;
}

}  // namespace kvorum
