#include "kvorum/queue.h"

#include <atomic>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "api/client/client_impl.h"
#include "api/client/queue_keys.h"
#include "base/clock.h"
#include "base/random.h"

namespace kvorum {
namespace {

using Done = Call<std::monostate>::Done;

using client::QueueKeys;
using client::Retry;

/// Waits for the first event of any of the watches. REQUIRES: on the client's thread, so that no event
/// arrives before all watches have started
void WaitForEvent(Client& client, const std::vector<std::pair<KeyRange, WatchOptions>>& wanted, Done done) {
  struct Waiting {
    std::vector<Watch> watches;
    Done done;
  };
  const auto waiting = std::make_shared<Waiting>(std::vector<Watch>(), std::move(done));
  const auto on_batch = [waiting](const absl::StatusOr<WatchBatch>& batch) {
    if (!waiting->done) return;
    Done finish = std::exchange(waiting->done, nullptr);
    waiting->watches.clear();
    batch.ok() ? finish(std::monostate()) : finish(batch.status());
  };
  for (const auto& [keys, options] : wanted)
    waiting->watches.push_back(client.StartWatch(keys, on_batch, options));
}

/// For a transaction whose conditions make a repetition harmless.
Call<TxnResult> RepeatableTxn(const std::shared_ptr<Client::Impl>& impl, const TxnSpec& txn, Retry retry) {
  return impl->Make<TxnResult, etcdserverpb::TxnResponse>(
      "/etcdserverpb.KV/Txn", impl->encoder.Txn(txn), retry,
      [impl](auto& response) { return impl->encoder.Decode(response); });
}

const std::vector<KeyValue>& PairsOf(const TxnResult& result, size_t part) {
  static const auto& none = *new std::vector<KeyValue>();
  const auto* const found =
      part < result.parts.size() ? std::get_if<GetResult>(&result.parts[part]) : nullptr;
  return found != nullptr ? found->pairs : none;
}

/// Moves a value that was taken at `revision` back into the queue.
TxnSpec Return(const QueueKeys& keys, std::string_view id, int64_t revision, std::string value) {
  return {.when = {ModRevision(keys.Taken(id)) == revision},
          .then = {Op::Delete(keys.Taken(id)), Op::Delete(keys.Worker(id)),
                   Op::Put(keys.Value(id), std::move(value))},
          .otherwise = {}};
}

/// Finds the oldest value, or waits for one, until the subclass has removed a value.
class Consumer : public std::enable_shared_from_this<Consumer> {
 public:
  Consumer(Client& client, const std::string& name) : client_(client), keys_(name) {}
  virtual ~Consumer() = default;

  virtual void Begin() { ReadOldest(); }

 protected:
  virtual void Remove(const std::string& id, KeyValue pair) = 0;
  virtual void Fail(const absl::Status& error) = 0;

  /// Returns a callback that passes a result to `next`, and an error to Fail.
  template <typename Result, typename Next>
  auto Then(Next next) {
    return [self = shared_from_this(), next = std::move(next)](absl::StatusOr<Result> result) mutable {
      result.ok() ? next(*std::move(result)) : self->Fail(result.status());
    };
  }

  /// Copied keys can share a create revision, so each page repeats the last revision, and is larger.
  void ReadOldest(int64_t min_revision = 0, int64_t limit = 1) {
    constexpr int64_t kPageGrowth = 8;
    const std::shared_ptr<Client::Impl>& impl = client_.impl();
    etcdserverpb::RangeRequest request =
        impl->encoder.Range(keys_.Values(), {.limit = limit, .sort_by = SortBy::kCreateRevision});
    request.set_min_create_revision(min_revision);
    impl->Make<GetResult, etcdserverpb::RangeResponse>(
            "/etcdserverpb.KV/Range", std::move(request), Retry::kYes,
            [impl](auto& response) { return impl->encoder.Decode(response); })
        .Then(Then<GetResult>([this, limit](GetResult found) {
          for (KeyValue& pair : found.pairs) {
            if (const std::string id(keys_.IdOf(pair)); !id.empty()) return Remove(id, std::move(pair));
          }
          if (found.more && !found.pairs.empty())
            return ReadOldest(found.pairs.back().create_revision, kPageGrowth * limit);
          WaitForOne(found.revision);
        }));
  }

  Client& client_;
  const QueueKeys keys_;
  /// What else can make a value appear.
  std::vector<std::pair<KeyRange, WatchOptions>> other_causes_;

 private:
  void WaitForOne(int64_t revision) {
    auto watches = other_causes_;
    watches.emplace_back(keys_.Values(), WatchOptions{.start_revision = revision + 1, .no_deletes = true});
    WaitForEvent(client_, watches, [self = shared_from_this()](const absl::StatusOr<std::monostate>& event) {
      event.ok() || absl::IsOutOfRange(event.status()) ? self->Begin() : self->Fail(event.status());
    });
  }
};

class Popper final : public Consumer {
 public:
  Popper(Client& client, const std::string& name, Call<std::string>::Done done)
      : Consumer(client, name), done_(std::move(done)) {}

 private:
  void Fail(const absl::Status& error) override { done_(error); }

  void Remove(const std::string& /*id*/, KeyValue pair) override {
    receipt_ = keys_.Receipt(SystemClock().WallNow()) + std::to_string(Random(SystemEntropy()).Next());
    Attempt(std::move(pair), Receipt::kWritten);
  }

  /// A full database or prefix refuses the receipt, but an earlier attempt may have written one.
  enum class Receipt : uint8_t { kWritten, kOnlyRead, kForbidden };

  void Attempt(KeyValue pair, Receipt receipt) {
    TxnSpec txn{.when = {ModRevision(pair.key) == pair.mod_revision},
                .then = {Op::Delete(pair.key)},
                .otherwise = {}};
    if (receipt == Receipt::kWritten) txn.then.push_back(Op::Put(receipt_, ""));
    if (receipt != Receipt::kForbidden) txn.otherwise.push_back(Op::Get(receipt_));
    RepeatableTxn(client_.impl(), txn, receipt == Receipt::kWritten ? Retry::kUntilAnswered : Retry::kNo)
        .Then([this, self = shared_from_this(), pair = std::move(pair),
               receipt](const absl::StatusOr<TxnResult>& taken) mutable {
          if (absl::IsPermissionDenied(taken.status()) && receipt != Receipt::kForbidden)
            return Attempt(std::move(pair), Receipt::kForbidden);
          if (absl::IsResourceExhausted(taken.status()) && receipt == Receipt::kWritten)
            return Attempt(std::move(pair), Receipt::kOnlyRead);
          if (!taken.ok()) return Fail(taken.status());
          if (!taken->succeeded && PairsOf(*taken, 0).empty()) return Begin();  // another client was quicker
          if (receipt != Receipt::kForbidden) DeleteReceipts();
          done_(std::move(pair.value));
        });
  }

  /// Also those that consumers have left behind when they ended.
  void DeleteReceipts() {
    const KeyRange old = KeyRange::Between(keys_.Receipt(WallTime()),
                                           keys_.Receipt(SystemClock().WallNow() - std::chrono::days(1)));
    RepeatableTxn(client_.impl(),
                  {.when = {}, .then = {Op::Delete(receipt_), Op::Delete(old)}, .otherwise = {}}, Retry::kYes)
        .Then([](const absl::StatusOr<TxnResult>&) {});
  }

  std::string receipt_;
  Call<std::string>::Done done_;
};

}  // namespace

class Job::Impl {
 public:
  std::shared_ptr<Client::Impl> client;
  QueueKeys keys;
  std::string id;
  std::string value;
  int64_t revision;  // at which the value was taken
  Lease lease;
  /// Shared with a pending acknowledgement.
  std::shared_ptr<std::atomic<bool>> is_settled = std::make_shared<std::atomic<bool>>(false);
};

namespace {

class Taker final : public Consumer {
 public:
  Taker(Client& client, const std::string& name, std::chrono::seconds ttl, Call<Job>::Done done)
      : Consumer(client, name), ttl_(ttl), done_(std::move(done)) {}

  /// First returns the values of dead workers.
  void Begin() override {
    const KeyRange workers = KeyRange::Prefix(keys_.Worker(""));
    client_
        .Txn({.when = {},
              .then = {Op::Get(KeyRange::Prefix(keys_.Taken("")), {.keys_only = true}),
                       Op::Get(workers, {.keys_only = true})},
              .otherwise = {}})
        .Then(Then<TxnResult>([this, workers](const TxnResult& found) {
          std::set<std::string> alive;
          for (const KeyValue& worker : PairsOf(found, 1)) alive.insert(worker.key);
          for (const KeyValue& taken : PairsOf(found, 0)) {
            const std::string id = taken.key.substr(keys_.Taken("").size());
            if (!alive.contains(keys_.Worker(id))) return Recover(id, taken.mod_revision);
          }
          other_causes_ = {{workers, {.start_revision = found.revision + 1, .no_puts = true}}};
          ReadOldest();
        }));
  }

 private:
  void Fail(const absl::Status& error) override { done_(error); }

  void Recover(const std::string& id, int64_t revision) {
    client_.Get(keys_.Taken(id)).Then(Then<GetResult>([this, id, revision](GetResult found) {
      if (found.pairs.empty()) return Begin();
      RepeatableTxn(client_.impl(), Return(keys_, id, revision, std::move(found.pairs[0].value)), Retry::kYes)
          .Then(Then<TxnResult>([this](const TxnResult&) { Begin(); }));
    }));
  }

  void Remove(const std::string& id, KeyValue pair) override {
    if (lease_ && lease_->alive()) return Move(id, std::move(pair), *std::exchange(lease_, std::nullopt));
    client_.GrantLease(ttl_).Then(Then<Lease>([this, id, pair = std::move(pair)](Lease lease) mutable {
      Move(id, std::move(pair), std::move(lease));
    }));
  }

  void Move(const std::string& id, KeyValue pair, Lease lease) {
    const TxnSpec txn{.when = {ModRevision(pair.key) == pair.mod_revision},
                      .then = {Op::Delete(pair.key), Op::Put(keys_.Taken(id), pair.value),
                               Op::Put(keys_.Worker(id), "", {.lease = lease.id()})},
                      .otherwise = {Op::Get(keys_.Worker(id))}};
    RepeatableTxn(client_.impl(), txn, Retry::kUntilAnswered)
        .Then([this, self = shared_from_this(), id, value = std::move(pair.value),
               lease = std::move(lease)](const absl::StatusOr<TxnResult>& moved) mutable {
          if (absl::IsNotFound(moved.status())) return Begin();  // the lease has ended
          if (!moved.ok()) return Fail(moved.status());
          const std::vector<KeyValue>& worker = PairsOf(*moved, 0);
          if (!moved->succeeded && (worker.empty() || worker[0].lease != lease.id())) {
            lease_ = std::move(lease);
            return Begin();
          }
          const int64_t revision = moved->succeeded ? moved->revision : worker[0].mod_revision;
          done_(Job(std::make_unique<Job::Impl>(client_.impl(), keys_, id, std::move(value), revision,
                                                std::move(lease))));
        });
  }

  const std::chrono::seconds ttl_;
  Call<Job>::Done done_;
  std::optional<Lease> lease_;  // left from a value that another client took first
};

/// The transaction does not succeed if the key exists.
Call<TxnResult> CreateKey(Client& client, const std::string& key, std::string value) {
  TxnSpec txn;
  txn.when.push_back(Version(key) == 0);
  txn.then.push_back(Op::Put(key, std::move(value)));
  return client.Txn(txn);
}

void Push(Client& client, const std::string& name, const std::string& value, Done done) {
  // Revisions order the queue. The time only makes the key unique.
  const std::string key = name + "/" + std::to_string(SystemClock().WallNow().time_since_epoch().count());
  CreateKey(client, key, value)
      .Then([&client, name, value, done = std::move(done)](const absl::StatusOr<TxnResult>& created) mutable {
        if (!created.ok()) return done(created.status());
        if (!created->succeeded) return Push(client, name, value, std::move(done));
        done(std::monostate());
      });
}

/// `created` is the barrier's create revision, or 0 before the first read.
void AwaitRelease(Client& client, const std::string& name, int64_t created, Done done) {
  client.Get(name).Then([&client, name, created,
                         done = std::move(done)](const absl::StatusOr<GetResult>& held) mutable {
    if (!held.ok()) return done(held.status());
    const int64_t now = held->pairs.empty() ? 0 : held->pairs[0].create_revision;
    if (now == 0 || (created != 0 && now != created)) return done(std::monostate());
    WaitForEvent(
        client, {{name, {.start_revision = held->revision + 1, .no_puts = true}}},
        [&client, name, now, done = std::move(done)](const absl::StatusOr<std::monostate>& event) mutable {
          absl::IsOutOfRange(event.status()) ? AwaitRelease(client, name, now, std::move(done)) : done(event);
        });
  });
}

}  // namespace

Call<std::monostate> Queue::Push(std::string value) {
  return Call<std::monostate>([&client = client_, name = name_, value = std::move(value)](Done done) {
    kvorum::Push(client, name, value, std::move(done));
  });
}

Call<std::string> Queue::Pop() {
  return Call<std::string>([&client = client_, name = name_](Call<std::string>::Done done) {
    std::make_shared<Popper>(client, name, std::move(done))->Begin();
  });
}

Call<Job> Queue::Take(std::chrono::seconds ttl) {
  return Call<Job>([&client = client_, name = name_, ttl](Call<Job>::Done done) {
    std::make_shared<Taker>(client, name, ttl, std::move(done))->Begin();
  });
}

Job::Job(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Job::Job(Job&&) noexcept = default;
Job& Job::operator=(Job&& other) noexcept {
  std::swap(impl_, other.impl_);
  return *this;
}

Job::~Job() {
  if (impl_ == nullptr || *impl_->is_settled) return;
  RepeatableTxn(impl_->client, Return(impl_->keys, impl_->id, impl_->revision, std::move(impl_->value)),
                Retry::kYes)
      .Then([](const absl::StatusOr<TxnResult>&) {});
}

const std::string& Job::value() const { return impl_->value; }

Call<std::monostate> Job::Acknowledge() {
  const std::string taken = impl_->keys.Taken(impl_->id);
  const TxnSpec txn{.when = {ModRevision(taken) == impl_->revision},
                    .then = {Op::Delete(taken), Op::Delete(impl_->keys.Worker(impl_->id))},
                    .otherwise = {Op::Get(taken, {.keys_only = true}),
                                  Op::Get(impl_->keys.Value(impl_->id), {.keys_only = true})}};
  return Call<std::monostate>([client = impl_->client, txn, is_settled = impl_->is_settled](Done done) {
    *is_settled = true;
    RepeatableTxn(client, txn, Retry::kYes)
        .Then([done = std::move(done)](const absl::StatusOr<TxnResult>& result) mutable {
          if (!result.ok()) return done(result.status());
          // If the value is nowhere, an earlier attempt has succeeded.
          if (PairsOf(*result, 0).empty() && PairsOf(*result, 1).empty()) return done(std::monostate());
          done(absl::AbortedError("the value has returned to the queue"));
        });
  });
}

Call<std::monostate> Barrier::Hold() {
  return Call<std::monostate>([&client = client_, name = name_](Done done) {
    CreateKey(client, name, "")
        .Then([done = std::move(done)](const absl::StatusOr<TxnResult>& created) mutable {
          if (!created.ok()) return done(created.status());
          if (!created->succeeded) return done(absl::FailedPreconditionError("the barrier is held already"));
          done(std::monostate());
        });
  });
}

Call<std::monostate> Barrier::Release() {
  return Call<std::monostate>([&client = client_, name = name_](Done done) {
    client.Delete(name).Then([done = std::move(done)](const absl::StatusOr<DeleteResult>& deleted) mutable {
      if (!deleted.ok()) return done(deleted.status());
      done(std::monostate());
    });
  });
}

Call<std::monostate> Barrier::Wait() {
  return Call<std::monostate>(
      [&client = client_, name = name_](Done done) { AwaitRelease(client, name, 0, std::move(done)); });
}

}  // namespace kvorum
