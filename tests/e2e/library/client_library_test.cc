#include <atomic>
#include <coroutine>
#include <deque>
#include <optional>
#include <set>
#include <thread>

#include "absl/synchronization/notification.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "kvorum/client.h"
#include "kvorum/history.h"
#include "kvorum/lock.h"
#include "kvorum/mirror.h"
#include "kvorum/queue.h"
#include "kvorum/registration.h"
#include "support/process.h"
#include "support/server.h"

// The C++ client library against both servers, also while they die and come back.

namespace kvorum {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using test::Eventually;
using test::Server;
using ::testing::ElementsAre;

std::unique_ptr<Client> Connect(const Server& server, const std::string& prefix = "") {
  absl::StatusOr<std::unique_ptr<Client>> client =
      Client::Connect({.endpoints = {server.endpoint()}, .key_prefix = prefix, .timeout = seconds(20)});
  EXPECT_TRUE(client.ok()) << client.status();
  return *std::move(client);
}

std::vector<std::string> KeysOf(const std::vector<KeyValue>& pairs) {
  std::vector<std::string> keys;
  for (const KeyValue& pair : pairs) keys.push_back(pair.key);
  return keys;
}

class ClientLibrary : public ::testing::TestWithParam<Server::Kind> {
 protected:
  Server server_{GetParam()};
  std::unique_ptr<Client> client_ = Connect(server_);
};
INSTANTIATE_TEST_SUITE_P(Servers, ClientLibrary,
                         ::testing::Values(Server::Kind::kKvorum, Server::Kind::kEtcd), [](const auto& info) {
                           return info.param == Server::Kind::kKvorum ? "Kvorum" : "Etcd";
                         });

TEST_P(ClientLibrary, PutsGetsAndDeletes) {
  const auto put = client_->Put("a", "1").Wait();
  ASSERT_TRUE(put.ok()) << put.status();
  const auto again = client_->Put("a", "2", {.previous = true}).Wait();
  ASSERT_TRUE(again.ok() && again->previous);
  EXPECT_EQ(again->previous->value, "1");
  ASSERT_TRUE(client_->Put("b", "3").Wait().ok());

  EXPECT_EQ(client_->Get("a").Wait()->first()->value, "2");
  EXPECT_EQ(client_->Get("a", {.revision = put->revision}).Wait()->first()->value, "1");
  const auto all = client_->Get(KeyRange::All(), {.descending = true}).Wait();
  EXPECT_THAT(KeysOf(all->pairs), ElementsAre("b", "a"));
  EXPECT_EQ(client_->Get("none").Wait()->first(), nullptr);

  EXPECT_EQ(client_->Delete(KeyRange::Between("a", "b")).Wait()->deleted, 1);
  const absl::Status old = client_->Compact(again->revision).Wait().status();
  EXPECT_TRUE(old.ok()) << old;
  EXPECT_TRUE(absl::IsOutOfRange(client_->Get("a", {.revision = 1}).Wait().status()));
}

TEST_P(ClientLibrary, TransactionsDoAllOrTheOther) {
  const TxnSpec create = {
      .when = {Version("k") == 0}, .then = {Op::Put("k", "1")}, .otherwise = {Op::Get("k")}};
  EXPECT_TRUE(client_->Txn(create).Wait()->succeeded);
  const auto second = client_->Txn(create).Wait();
  ASSERT_TRUE(second.ok() && !second->succeeded);
  EXPECT_EQ(std::get<GetResult>(second->parts[0]).first()->value, "1");
  EXPECT_TRUE(client_->Txn({.when = {Value("k") > "0", ModRevision("k") != 0}, .then = {Op::Delete("k")}})
                  .Wait()
                  ->succeeded);
}

TEST_P(ClientLibrary, APrefixHidesTheRest) {
  const std::unique_ptr<Client> inner = Connect(server_, "app/");
  ASSERT_TRUE(inner->Put("a", "1").Wait().ok());
  ASSERT_TRUE(client_->Put("other", "2").Wait().ok());
  EXPECT_THAT(KeysOf(inner->Get(KeyRange::All()).Wait()->pairs), ElementsAre("a"));
  EXPECT_THAT(KeysOf(inner->Get(KeyRange::From("")).Wait()->pairs), ElementsAre("a"));
  EXPECT_NE(client_->Get("app/a").Wait()->first(), nullptr);
}

TEST_P(ClientLibrary, ScansEverythingAsItWas) {
  for (int i = 0; i < 25; ++i) ASSERT_TRUE(client_->Put("k" + std::to_string(100 + i), "v").Wait().ok());
  size_t pages = 0;
  std::set<std::string> seen;
  const auto revision = client_
                            ->Scan(
                                KeyRange::Prefix("k"),
                                [&](std::vector<KeyValue> page) {
                                  ++pages;
                                  for (KeyValue& pair : page) seen.insert(std::move(pair.key));
                                  return true;
                                },
                                10)
                            .Wait();
  ASSERT_TRUE(revision.ok()) << revision.status();
  EXPECT_EQ(pages, 3u);
  EXPECT_EQ(seen.size(), 25u);
}

/// A coroutine that runs by itself.
struct Task {
  struct promise_type {
    Task get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::abort(); }
  };
};

Task Increment(Client& client, absl::Notification& done, std::string* value) {
  const auto put = co_await client.Put("n", "1");
  if (put.ok()) *value = (co_await client.Get("n"))->first()->value;
  done.Notify();
}

TEST_P(ClientLibrary, CoroutinesGoOnWithTheAnswer) {
  absl::Notification done;
  std::string value;
  Increment(*client_, done, &value);
  done.WaitForNotification();
  EXPECT_EQ(value, "1");
}

TEST_P(ClientLibrary, ACallbackThatWouldWaitForItselfIsToldSo) {
  absl::Notification done;
  absl::Status status;
  client_->Get("a").Then([&](const absl::StatusOr<GetResult>&) {
    status = client_->Get("a").Wait().status();
    done.Notify();
  });
  done.WaitForNotification();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
}

/// Events in the order in which they came.
class Seen {
 public:
  OnWatch Callback() {
    return [this](absl::StatusOr<WatchBatch> batch) {
      absl::MutexLock lock(&mutex_);
      if (!batch.ok()) {
        error_ = batch.status();
        return;
      }
      for (const Event& event : batch->events) values_.push_back(event.pair.value);
    };
  }
  std::vector<std::string> values() const {
    absl::MutexLock lock(&mutex_);
    return values_;
  }
  absl::Status error() const {
    absl::MutexLock lock(&mutex_);
    return error_;
  }

 private:
  mutable absl::Mutex mutex_;
  std::vector<std::string> values_;
  absl::Status error_;
};

TEST_P(ClientLibrary, AWatchLosesNothingAndTellsNothingTwiceWhileTheServerDies) {
  Seen seen;
  const Watch watch = client_->StartWatch("w", seen.Callback(), {.start_revision = 1});
  std::vector<std::string> written;
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 20; ++i) {
      written.push_back(std::to_string(written.size()));
      ASSERT_TRUE(client_->Put("w", written.back()).Wait().ok());
    }
    server_.Kill();
    server_.Start();
  }
  EXPECT_TRUE(Eventually([&] { return seen.values().size() >= written.size(); }));
  EXPECT_EQ(seen.values(), written);
  EXPECT_TRUE(seen.error().ok());
}

// etcd sends 1000 revisions at a time, each with its newest revision in the header.
TEST_P(ClientLibrary, AWatchGetsAllOfALongHistory) {
  constexpr size_t kPuts = 1100;
  for (size_t i = 0; i < kPuts; ++i) ASSERT_TRUE(client_->Put("w", "v").Wait().ok());
  Seen seen;
  const Watch watch = client_->StartWatch("w", seen.Callback(), {.start_revision = 1});
  EXPECT_TRUE(Eventually([&] { return seen.values().size() == kPuts; })) << seen.values().size();
}

TEST_P(ClientLibrary, AWatchOfForgottenRevisionsSaysSo) {
  for (int i = 0; i < 5; ++i) ASSERT_TRUE(client_->Put("w", "v").Wait().ok());
  ASSERT_TRUE(client_->Compact(5).Wait().ok());
  Seen seen;
  const Watch watch = client_->StartWatch("w", seen.Callback(), {.start_revision = 2});
  EXPECT_TRUE(Eventually([&] { return absl::IsOutOfRange(seen.error()); }));
}

TEST_P(ClientLibrary, ALeaseLivesAsLongAsItsOwner) {
  const auto now = [] { return std::chrono::steady_clock::now(); };
  // Longer than it was granted for, over a restart that leaves time to renew it.
  for (seconds granted(4);; granted *= 2) {
    absl::StatusOr<Lease> lease = client_->GrantLease(granted).Wait();
    ASSERT_TRUE(lease.ok()) << lease.status();
    ASSERT_TRUE(client_->Put("l", "1", {.lease = lease->id()}).Wait().ok());
    const auto killed = now();
    server_.Kill();
    server_.Start();
    const auto started = now();
    if (started - killed > granted / 2) continue;
    EXPECT_TRUE(Eventually([&] { return now() > started + granted + seconds(1); }));
    EXPECT_TRUE(lease->alive());
    EXPECT_NE(client_->Get("l").Wait()->first(), nullptr);
    break;
  }
  EXPECT_TRUE(Eventually([&] { return client_->Get("l").Wait()->first() == nullptr; }));
}

TEST_P(ClientLibrary, APrefixHidesWhatElseALeaseHas) {
  const std::unique_ptr<Client> tenant = Connect(server_, "tenant/");
  const absl::StatusOr<Lease> lease = tenant->GrantLease(seconds(60)).Wait();
  ASSERT_TRUE(lease.ok()) << lease.status();
  for (const char* key : {"k", "tenant", "zebra/crossing"}) {
    ASSERT_TRUE(client_->Put(key, "", {.lease = lease->id()}).Wait().ok());
  }
  ASSERT_TRUE(tenant->Put("mine", "", {.lease = lease->id()}).Wait().ok());
  EXPECT_THAT(tenant->LookUpLease(lease->id(), true).Wait()->keys, ElementsAre("mine"));
  EXPECT_EQ(client_->LookUpLease(lease->id(), true).Wait()->keys.size(), 4);
}

TEST_P(ClientLibrary, APrefixHidesTheLeasesOfOtherKeys) {
  const std::unique_ptr<Client> tenant = Connect(server_, "tenant/");
  const absl::StatusOr<Lease> own = tenant->GrantLease(seconds(60)).Wait();
  const absl::StatusOr<Lease> other = client_->GrantLease(seconds(60)).Wait();
  ASSERT_TRUE(tenant->Put("k", "", {.lease = own->id()}).Wait().ok());
  ASSERT_TRUE(client_->Put("k", "", {.lease = other->id()}).Wait().ok());
  EXPECT_THAT(*tenant->ListLeases().Wait(), ElementsAre(own->id()));
  EXPECT_TRUE(absl::IsNotFound(tenant->RevokeLease(other->id()).Wait().status()));
  EXPECT_TRUE(tenant->RevokeLease(own->id()).Wait().ok());
  EXPECT_THAT(KeysOf(client_->Get(KeyRange::All()).Wait()->pairs), ElementsAre("k"));
}

TEST_P(ClientLibrary, AWatchFromNowOnHasTheLaterWritesOfItsClient) {
  server_.Kill();
  Seen seen;
  const Watch watch = client_->StartWatch("a", seen.Callback());
  absl::Notification written;
  client_->Put("a", "1").Then([&](const absl::StatusOr<PutResult>& put) {
    EXPECT_TRUE(put.ok()) << put.status();
    written.Notify();
  });
  server_.Start();
  written.WaitForNotification();
  EXPECT_TRUE(Eventually([&] { return seen.values() == std::vector<std::string>{"1"}; }));
  for (int round = 0; round < 200; ++round) {
    const auto next = std::make_shared<Seen>();
    const Watch racing = client_->StartWatch(
        "b", [next](absl::StatusOr<WatchBatch> batch) { next->Callback()(std::move(batch)); });
    ASSERT_TRUE(client_->Put("b", "").Wait().ok());
    ASSERT_TRUE(Eventually([&] { return !next->values().empty(); })) << round;
  }
}

TEST_P(ClientLibrary, AWriteWaitsForAWatchOnlyUntilItsTimeoutOrTheEndOfTheWatch) {
  server_.Kill();
  const auto hasty = *Client::Connect({.endpoints = {server_.endpoint()}, .timeout = milliseconds(100)});
  const Watch watch = hasty->StartWatch("a", [](const absl::StatusOr<WatchBatch>&) {});
  const absl::Status put = hasty->Put("a", "1").Wait().status();
  EXPECT_TRUE(absl::IsDeadlineExceeded(put) && !MayHaveHappened(put)) << put;
  std::optional<Watch> ended = client_->StartWatch("a", [](const absl::StatusOr<WatchBatch>&) {});
  ASSERT_FALSE(hasty->Get("a").Wait().ok());
  ended.reset();
  server_.Start();
  EXPECT_EQ(client_->Put("a", "2").Wait().value().revision, 2) << "the first put must never be sent";
}

TEST_P(ClientLibrary, AScanRefusesOptionsThatItCannotFollow) {
  for (const GetOptions& options : {GetOptions{.limit = 1}, GetOptions{.descending = true}}) {
    const auto scan = client_->Scan(KeyRange::All(), [](const auto&) { return true; }, 10, options).Wait();
    EXPECT_TRUE(absl::IsInvalidArgument(scan.status()));
  }
}

TEST_P(ClientLibrary, AQueueLeavesOtherKeysUnderItsNameAlone) {
  const std::unique_ptr<Client> tenant = Connect(server_, "tenant/");
  const absl::StatusOr<Lock> lock = Lock::Acquire(*tenant, "jobs/nightly", seconds(60)).Wait();
  ASSERT_TRUE(
      tenant->Put("jobs/1234567890123456", "like a lock on jobs", {.lease = lock->lease()}).Wait().ok());
  ASSERT_TRUE(Barrier(*tenant, "jobs/7").Hold().Wait().ok());
  ASSERT_TRUE(Queue(*tenant, "jobs/urgent").Push("urgent").Wait().ok());
  for (int i = 0; i < 70; ++i) ASSERT_TRUE(Queue(*tenant, "jobs/1").Push("nested").Wait().ok());
  Queue queue(*tenant, "jobs");
  std::thread consumer([&queue] {
    for (const char* value : {"one", "two"}) EXPECT_EQ(queue.Pop().Wait().value_or(""), value);
  });
  for (const char* value : {"one", "two"}) EXPECT_TRUE(queue.Push(value).Wait().ok());
  consumer.join();
  EXPECT_TRUE(Eventually([&] { return tenant->Get(KeyRange::All()).Wait()->count == 74; }));
}

TEST_P(ClientLibrary, AQueueFindsAValueThatWasCopiedTogetherWithOtherKeys) {
  const std::unique_ptr<Client> tenant = Connect(server_, "tenant/");
  TxnSpec copy;
  for (int i = 0; i < 20; ++i) copy.then.push_back(Op::Put("jobs/1/" + std::to_string(i), "nested"));
  copy.then.push_back(Op::Put("jobs/1767225600000000000", "copied"));
  ASSERT_TRUE(tenant->Txn(copy).Wait().ok());
  EXPECT_EQ(Queue(*tenant, "jobs").Pop().Wait().value_or(""), "copied");
}

TEST_P(ClientLibrary, ARollbackLeavesWhatOthersWriteMeanwhile) {
  ASSERT_TRUE(client_->Put("r/a", "old").Wait().ok());
  const auto before = client_->Put("r/b", "old").Wait();
  ASSERT_TRUE(before.ok()) << before.status();
  ASSERT_TRUE(client_->Put("r/a", "new").Wait().ok());
  ASSERT_TRUE(client_->Delete("r/b").Wait().ok());
  RollbackOptions options;
  options.on_change = [&](const KeyValue* now, const KeyValue*) {
    if (now == nullptr) return;
    EXPECT_TRUE(client_->Put("r/a", "newer").Wait().ok());
  };
  const auto result = Rollback(*client_, KeyRange::Prefix("r/"), before->revision, options);
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_THAT(result->conflicts, ElementsAre("r/a"));
  EXPECT_EQ(result->changed, 1);
  EXPECT_EQ(client_->Get("r/a").Wait()->first()->value, "newer");
  EXPECT_EQ(client_->Get("r/b").Wait()->first()->value, "old");
}

TEST_P(ClientLibrary, ARollbackLeavesOutAKeyWhoseLeaseEndsMeanwhile) {
  absl::StatusOr<Lease> lease = client_->GrantLease(seconds(60)).Wait();
  ASSERT_TRUE(lease.ok());
  ASSERT_TRUE(client_->Put("r/a", "leased", {.lease = lease->id()}).Wait().ok());
  const auto before = client_->Put("r/b", "old").Wait();
  ASSERT_TRUE(before.ok()) << before.status();
  ASSERT_TRUE(client_->Delete(KeyRange::Prefix("r/")).Wait().ok());
  RollbackOptions options;
  options.on_change = [&](const KeyValue*, const KeyValue* then) {
    if (then->lease == 0) return;
    EXPECT_TRUE(client_->RevokeLease(lease->id()).Wait().ok());
  };
  const auto result = Rollback(*client_, KeyRange::Prefix("r/"), before->revision, options);
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(result->left_out, 1);
  EXPECT_EQ(result->changed, 1);
  EXPECT_EQ(client_->Get("r/a").Wait()->first(), nullptr);
}

TEST_P(ClientLibrary, ALostLeaseIsTold) {
  absl::StatusOr<Lease> lease = client_->GrantLease(seconds(2)).Wait();
  ASSERT_TRUE(lease.ok());
  absl::Notification lost;
  lease->OnLost([&] { lost.Notify(); });
  ASSERT_TRUE(client_->RevokeLease(lease->id()).Wait().ok());
  lost.WaitForNotification();
  EXPECT_FALSE(lease->alive());
}

TEST_P(ClientLibrary, OneHoldsALockAtATime) {
  absl::StatusOr<Lock> first = Lock::Acquire(*client_, "lock", seconds(10), "one").Wait();
  ASSERT_TRUE(first.ok()) << first.status();
  EXPECT_EQ(LeaderOf(*client_, "lock").Wait()->value, "one");
  absl::Notification held;
  std::optional<Lock> second;
  Lock::Acquire(*client_, "lock", seconds(10), "two").Then([&](absl::StatusOr<Lock> lock) {
    if (lock.ok()) second = *std::move(lock);
    held.Notify();
  });
  EXPECT_TRUE(Eventually([&] { return client_->Get(KeyRange::Prefix("lock/")).Wait()->count == 2; }));
  EXPECT_FALSE(held.HasBeenNotified());
  EXPECT_TRUE(client_->Txn({.when = {first->IsHeld()}, .then = {Op::Put("guarded", "1")}}).Wait()->succeeded);
  const int64_t token = first->fencing_token();
  {
    const Lock given_back = *std::move(first);
  }
  held.WaitForNotification();
  ASSERT_TRUE(second.has_value());
  EXPECT_GT(second->fencing_token(), token);
}

// What people report of other clients: it ends, blocks or throws while no server is there.
TEST_P(ClientLibrary, EachValueOfAQueueIsTakenOnce) {
  Queue queue(*client_, "jobs");
  for (int i = 0; i < 20; ++i) ASSERT_TRUE(queue.Push(std::to_string(i)).Wait().ok());
  EXPECT_EQ(*queue.Pop().Wait(), "0") << "the oldest first";
  absl::Mutex mutex;
  std::multiset<std::string> taken;
  std::vector<std::thread> workers;
  for (int worker = 0; worker < 4; ++worker) {
    workers.emplace_back([&] {
      for (std::string value; value != "end";) {
        value = *queue.Pop().Wait();
        const absl::MutexLock lock(&mutex);
        taken.insert(value);
      }
    });
  }
  // What is pushed while they wait is taken, too.
  for (int worker = 0; worker < 4; ++worker) ASSERT_TRUE(queue.Push("end").Wait().ok());
  for (std::thread& worker : workers) worker.join();
  EXPECT_EQ(taken.size(), 23u);
  EXPECT_EQ(taken.count("19"), 1u);
}

TEST_P(ClientLibrary, AJobReturnsUnlessItIsAcknowledged) {
  Queue queue(*client_, "app/jobs");
  ASSERT_TRUE(queue.Push("job").Wait().ok());
  EXPECT_EQ(queue.Take(seconds(60)).Wait()->value(), "job");
  absl::StatusOr<Job> stale = queue.Take(seconds(60)).Wait();
  ASSERT_TRUE(stale.ok()) << stale.status();
  EXPECT_EQ(client_->Get(KeyRange::Prefix("app/jobs")).Wait()->count, 0)
      << "Go's recipe would take any such key";

  const int64_t lease = client_->Get(KeyRange::Prefix("app/.jobs/workers/")).Wait()->pairs.at(0).lease;
  ASSERT_TRUE(client_->RevokeLease(lease).Wait().ok());
  absl::StatusOr<Job> job = queue.Take(seconds(60)).Wait();
  ASSERT_TRUE(job.ok()) << job.status();
  EXPECT_EQ(job->value(), "job");
  EXPECT_TRUE(absl::IsAborted(stale->Acknowledge().Wait().status()));
  for (int i = 0; i < 2; ++i) EXPECT_TRUE(job->Acknowledge().Wait().ok());
  EXPECT_EQ(client_->Get(KeyRange::All()).Wait()->count, 0);
}

TEST_P(ClientLibrary, ATimeoutGivesUpOnlyOnAHeldLock) {
  std::optional<absl::StatusOr<Lock>> held = Lock::TryAcquire(*client_, "l", seconds(60), seconds(0)).Wait();
  ASSERT_TRUE(held->ok()) << held->status();
  for (const milliseconds timeout : {milliseconds(0), milliseconds(50)})
    EXPECT_TRUE(absl::IsAlreadyExists(Lock::TryAcquire(*client_, "l", seconds(60), timeout).Wait().status()));
  EXPECT_EQ(client_->Get(KeyRange::Prefix("l/")).Wait()->count, 1);
  held.reset();
  EXPECT_TRUE(Lock::TryAcquire(*client_, "l", seconds(60), seconds(60)).Wait().ok());
}

TEST_P(ClientLibrary, ARegistrationReturnsAndWaitsForAnother) {
  const std::unique_ptr<Client> tenant = Connect(server_, "tenant/");
  const auto current = [&] {
    const absl::StatusOr<GetResult> found = tenant->Get("service").Wait();
    return found.ok() && !found->pairs.empty() ? found->pairs[0] : KeyValue();
  };
  Registration first(*tenant, "service", "first");
  ASSERT_TRUE(Eventually([&] { return current().value == "first"; }));
  ASSERT_TRUE(tenant->Delete("service").Wait().ok());
  ASSERT_TRUE(Eventually([&] { return current().value == "first"; }));
  ASSERT_TRUE(client_->RevokeLease(current().lease).Wait().ok());
  ASSERT_TRUE(Eventually([&] { return current().value == "first"; }));

  const auto waits = std::make_shared<std::atomic<bool>>(false);
  const Registration second(*tenant, "service", "second", {.on_change = [waits](const absl::Status& state) {
    *waits = absl::IsAlreadyExists(state);
  }});
  ASSERT_TRUE(Eventually([&] { return waits->load(); }));
  EXPECT_EQ(current().value, "first");
  ASSERT_TRUE(first.Remove().Wait().ok());
  EXPECT_TRUE(Eventually([&] { return current().value == "second"; }));
}

TEST_P(ClientLibrary, AMirrorIsAlwaysConsistentAndSurvivesACompaction) {
  const auto write = [&](int number) {
    const std::string value = std::to_string(number);
    return client_->Txn({.when = {}, .then = {Op::Put("m/a", value), Op::Put("m/z", value)}, .otherwise = {}})
        .Wait();
  };
  for (int i = 0; i < 300; ++i) ASSERT_TRUE(client_->Put("m/between/" + std::to_string(i), "").Wait().ok());
  ASSERT_TRUE(write(0).ok());
  // The mirror's client is held up, so that its watch starts at a compacted revision.
  const std::unique_ptr<Client> reader = Connect(server_);
  absl::Notification loaded;
  absl::Notification compacted;
  const Mirror mirror(*reader, KeyRange::Prefix("m/"),
                      {.on_change = [&](const absl::StatusOr<int64_t>& revision) {
                        EXPECT_TRUE(revision.ok()) << revision.status();
                        if (!loaded.HasBeenNotified()) loaded.Notify();
                        compacted.WaitForNotification();
                      }});
  loaded.WaitForNotification();
  EXPECT_TRUE(client_->Delete("m/between/0").Wait().ok());
  EXPECT_TRUE(client_->Compact(write(1)->revision).Wait().ok());
  compacted.Notify();
  for (int i = 2; i <= 100; ++i) {
    ASSERT_TRUE(write(i).ok());
    mirror.Read(
        [](const Mirror::Pairs& pairs, int64_t) { EXPECT_EQ(pairs.at("m/a").value, pairs.at("m/z").value); });
  }
  EXPECT_TRUE(Eventually([&] { return mirror.Get("m/z")->value == "100"; }));
  EXPECT_FALSE(mirror.Get("m/between/0").has_value());
}

TEST_P(ClientLibrary, ABarrierHoldsUntilItIsReleased) {
  Barrier barrier(*client_, "gate");
  ASSERT_TRUE(barrier.Wait().Wait().ok()) << "nobody holds it";
  ASSERT_TRUE(barrier.Hold().Wait().ok());
  EXPECT_TRUE(absl::IsFailedPrecondition(barrier.Hold().Wait().status()));
  absl::Notification through;
  barrier.Wait().Then([&](const auto& result) {
    EXPECT_TRUE(result.ok()) << result.status();
    through.Notify();
  });
  ASSERT_TRUE(client_->Put("other", "").Wait().ok());
  EXPECT_FALSE(through.HasBeenNotified());
  ASSERT_TRUE(barrier.Release().Wait().ok());
  through.WaitForNotification();
}

// At any step on its way into the queue.
TEST_P(ClientLibrary, WhoWaitsForALockIsToldOfTheClientsEnd) {
  for (int round = 0; round < 100; ++round) {
    const std::string name = "lock" + std::to_string(round);
    const auto held = Lock::Acquire(*client_, name, seconds(10)).Wait();
    ASSERT_TRUE(held.ok());
    std::unique_ptr<Client> other = Connect(server_);
    absl::Notification ended;
    absl::Status status;
    Lock::Acquire(*other, name, seconds(10)).Then([&](const absl::StatusOr<Lock>& lock) {
      status = lock.status();
      ended.Notify();
    });
    absl::Notification watched;
    const Watch watch = other->StartWatch("key", [&](const absl::StatusOr<WatchBatch>& batch) {
      EXPECT_TRUE(absl::IsCancelled(batch.status()));
      watched.Notify();
    });
    if (round % 2 == 0) {
      EXPECT_TRUE(Eventually([&] { return client_->Get(KeyRange::Prefix(name + "/")).Wait()->count == 2; }));
    } else {
      for (int put = 0; put < round / 2 % 4; ++put) ASSERT_TRUE(client_->Put("other", "").Wait().ok());
    }
    other.reset();
    ASSERT_TRUE(ended.HasBeenNotified());
    ASSERT_TRUE(watched.HasBeenNotified());
    EXPECT_NE(status.message(), "");
  }
}

TEST_P(ClientLibrary, IsCalmWhileTheServerIsAway) {
  server_.Kill();
  auto client = Client::Connect({.endpoints = {server_.endpoint()}, .timeout = milliseconds(300)});
  const absl::Status get = (*client)->Get("a").Wait().status();
  EXPECT_FALSE(get.ok());
  const absl::Status put = (*client)->Put("a", "1").Wait().status();
  EXPECT_FALSE(put.ok());
  EXPECT_FALSE(MayHaveHappened(put)) << "nobody was there to take it: " << put;
  Seen seen;
  const Watch watch = (*client)->StartWatch("a", seen.Callback());
  absl::Notification ended;
  (*client)->Get("a").Then([&](const absl::StatusOr<GetResult>& result) {
    EXPECT_FALSE(result.ok());
    ended.Notify();
  });
  client->reset();  // at once, with a call and a watch under way
  EXPECT_TRUE(ended.HasBeenNotified());
}

TEST(ClientOptionsOf, ContradictionsAreRefusedWithTheirReason) {
  EXPECT_TRUE(absl::IsInvalidArgument(Client::Connect({.endpoints = {}}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Client::Connect({.cert_file = "/none"}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Client::Connect({.user = "a", .token = "b"}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Client::Connect({.password = "b"}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(
      Client::Connect({.endpoints = {"http://127.0.0.1:1"}, .server_name = "a"}).status()));
  EXPECT_TRUE(absl::IsInvalidArgument(Client::Connect({.ca_file = "/none"}).status()));
}

}  // namespace
}  // namespace kvorum
