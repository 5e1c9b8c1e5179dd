#include "kvorum/queue.h"

#include <memory>
#include <optional>
#include <utility>

#include "api/client/client_impl.h"
#include "base/clock.h"

namespace kvorum {
namespace {

using Done = Call<std::monostate>::Done;

/// Waits for the first event. REQUIRES: on the client's thread, so that no event arrives before `watch` is
/// set
void WaitForEvent(Client& client, const KeyRange& keys, const WatchOptions& options, Done done) {
  const auto watch = std::make_shared<std::optional<Watch>>();
  *watch = client.StartWatch(
      keys,
      [watch, done = std::move(done)](const absl::StatusOr<WatchBatch>& batch) mutable {
        if (!done) return;
        watch->reset();
        std::exchange(
            done, nullptr)(batch.ok() ? absl::StatusOr<std::monostate>(std::monostate()) : batch.status());
      },
      options);
}

/// Removes the oldest value, or waits for one.
class PopOperation : public std::enable_shared_from_this<PopOperation> {
 public:
  PopOperation(Client& client, const std::string& name, Call<std::string>::Done done)
      : client_(client),
        prefix_bytes_(name.size() + 1),
        values_(KeyRange::Between(name + "/0", name + "/:")),
        done_(std::move(done)) {}

  /// Copied keys can share a create revision, so each page repeats the last revision, and is larger.
  void ReadOldest(int64_t min_revision = 0, int64_t limit = 1) {
    constexpr int64_t kPageGrowth = 8;
    const std::shared_ptr<Client::Impl>& impl = client_.impl();
    etcdserverpb::RangeRequest request =
        impl->encoder.Range(values_, {.limit = limit, .sort_by = SortBy::kCreateRevision});
    request.set_min_create_revision(min_revision);
    impl->Make<GetResult, etcdserverpb::RangeResponse>(
            "/etcdserverpb.KV/Range", std::move(request), client::Retry::kYes,
            [impl](auto& response) { return impl->encoder.Decode(response); })
        .Then([self = shared_from_this(), limit](absl::StatusOr<GetResult> found) {
          if (!found.ok()) return self->done_(found.status());
          for (KeyValue& pair : found->pairs) {
            if (self->IsValue(pair)) return self->Take(std::move(pair));
          }
          if (found->more && !found->pairs.empty())
            return self->ReadOldest(found->pairs.back().create_revision, kPageGrowth * limit);
          self->WaitForOne(found->revision);
        });
  }

 private:
  /// Tells a key of Push from those of nested queues, of barriers, and of locks, which have a lease.
  bool IsValue(const KeyValue& pair) const {
    constexpr size_t kMinDigits = 11;  // the clock of a machine may be in 1970
    const std::string_view time = std::string_view(pair.key).substr(prefix_bytes_);
    return pair.lease == 0 && time.size() >= kMinDigits &&
           time.find_first_not_of("0123456789") == std::string_view::npos;
  }

  void WaitForOne(int64_t revision) {
    WaitForEvent(client_, values_, {.start_revision = revision + 1, .no_deletes = true},
                 [self = shared_from_this()](const absl::StatusOr<std::monostate>& event) {
                   if (!event.ok() && !absl::IsOutOfRange(event.status())) return self->done_(event.status());
                   self->ReadOldest();
                 });
  }

  void Take(KeyValue pair) {
    TxnSpec txn;
    txn.when.push_back(ModRevision(pair.key) == pair.mod_revision);
    txn.then.push_back(Op::Delete(pair.key));
    client_.Txn(txn).Then(
        [self = shared_from_this(), value = std::move(pair.value)](const absl::StatusOr<TxnResult>& taken) {
          if (!taken.ok()) return self->done_(taken.status());
          if (!taken->succeeded) return self->ReadOldest();  // somebody else was quicker
          self->done_(value);
        });
  }

  Client& client_;
  const size_t prefix_bytes_;
  const KeyRange values_;  // the keys that have a digit after the prefix
  Call<std::string>::Done done_;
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
        client, name, {.start_revision = held->revision + 1, .no_puts = true},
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
    std::make_shared<PopOperation>(client, name, std::move(done))->ReadOldest();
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
