#include "sim/clients/locker.h"

#include <utility>

#include "base/alive.h"
#include "base/status.h"
#include "fmt/format.h"
#include "sim/clients/users.h"
#include "store/mvcc/testing/whole_batches.h"

namespace kvorum::sim {
namespace {

constexpr Instant kMillisecond = 1'000'000;
constexpr Instant kMinDelay = 20'000;
constexpr Instant kMaxDelay = 500'000;
/// The time after which a request without a response fails.
constexpr Instant kRequestTimeout = 4'000 * kMillisecond;
constexpr uint64_t kLocks = 2;

}  // namespace

/// Sends the requests of one QueuePlace to one process, with network delays.
class Locker::Calls final : public lock::KeyCalls {
 public:
  explicit Calls(Locker* locker)
      : locker_(*locker),
        locker_alive_(locker->alive_.handle()),
        client_(locker->id_),
        node_(*locker->node_),
        start_(node_.starts()),
        scheduler_(locker->scheduler_),
        history_(locker->history_) {
    locker_.calls_.emplace(number_, this);
  }
  ~Calls() override {
    if (locker_alive_) locker_.calls_.erase(number_);
  }

  void Grant(const etcdserverpb::LeaseGrantRequest& request,
             Done<etcdserverpb::LeaseGrantResponse> done) override {
    const size_t at = history_.leases.size();
    history_.leases.push_back({.id = request.id(),
                               .ttl_seconds = request.ttl(),
                               .granted_invoked = scheduler_.now(),
                               .renewals = {}});
    Send<etcdserverpb::LeaseGrantResponse>(
        std::move(done), [at, request, history = &history_, scheduler = &scheduler_](
                             member::Member& member, const auto& answer) mutable {
          member.writes().Propose({apply::RequestKind::kLeaseGrant, request.SerializeAsString()},
                                  IdentityAt(member, "root"), MonotonicTime::max(),
                                  [=](const apply::Result& result) mutable {
                                    if (!result.status.ok()) return answer(result.status);
                                    etcdserverpb::LeaseGrantResponse response;
                                    if (!response.ParseFromString(result.body)) std::abort();
                                    history->leases[at].ttl_seconds = response.ttl();
                                    history->leases[at].granted = scheduler->now();
                                    answer(std::move(response));
                                  });
        });
  }
  void Range(const etcdserverpb::RangeRequest& request, Done<etcdserverpb::RangeResponse> done) override {
    Operate<etcdserverpb::RangeResponse>(request, std::move(done));
  }
  void Txn(const etcdserverpb::TxnRequest& request, Done<etcdserverpb::TxnResponse> done) override {
    // The checkers need a unique value in each put.
    etcdserverpb::TxnRequest unique = request;
    for (etcdserverpb::RequestOp& op : *unique.mutable_success()) {
      if (!op.has_request_put()) continue;
      op.mutable_request_put()->set_ignore_value(false);
      op.mutable_request_put()->set_value(fmt::format("{}.{}", client_, ++locker_.values_));
    }
    Operate<etcdserverpb::TxnResponse>(unique, std::move(done));
  }
  void Watch(const etcdserverpb::WatchCreateRequest& request,
             Done<etcdserverpb::WatchResponse> on_response) override {
    const uint64_t call = Begin();
    scheduler_.After(NetworkDelay(), [this, alive = alive_.handle(), call, request,
                                      on_response = std::move(on_response)]() mutable {
      if (!alive || call != call_) return;
      if (!IsReachable()) return on_response(absl::UnavailableError("connection refused"));
      on_response_ = std::move(on_response);
      member::Member& member = *node_.member();
      stream_ = member.reads().NewWatchStream([&member] { return IdentityAt(member, "root"); },
                                              [this, alive, call] {
                                                scheduler_.After(NetworkDelay(), [this, alive, call] {
                                                  if (alive && call == call_) Take();
                                                });
                                              });
      stream_
          ->Watch(
              1,
              {.key = request.key(), .end = {}, .start_revision = request.start_revision(), .no_put = true})
          .status()
          .IgnoreError();
    });
  }
  void Cancel() override { Begin(); }

  void StopWatching() { stream_.reset(); }
  /// The process of `node` has exited.
  void Break(const Node& node) {
    if (&node != &node_) return;
    stream_.reset();
    if (on_response_) std::exchange(on_response_, nullptr)(absl::UnavailableError("the connection broke"));
  }

 private:
  Instant NetworkDelay() { return scheduler_.Between(kMinDelay, kMaxDelay); }
  bool IsReachable() const { return node_.ready() && node_.starts() == start_; }

  uint64_t Begin() {
    stream_.reset();
    on_response_ = nullptr;
    return ++call_;
  }

  /// Runs `handler(member, answer)` after a network delay, and delays the response too.
  template <typename Response, typename Handler>
  void Send(Done<Response> done, Handler handler) {
    const uint64_t call = Begin();
    auto waiting = std::make_shared<Done<Response>>(std::move(done));
    const auto deliver = [this, alive = alive_.handle(), call, waiting](absl::StatusOr<Response> response) {
      if (!alive || call != call_ || !*waiting) return;
      std::exchange(*waiting, nullptr)(std::move(response));
    };
    scheduler_.After(kRequestTimeout,
                     [deliver] { deliver(absl::DeadlineExceededError("context deadline exceeded")); });
    scheduler_.After(
        NetworkDelay(), [this, alive = alive_.handle(), deliver, handler = std::move(handler)]() mutable {
          if (!alive || !IsReachable()) return deliver(absl::UnavailableError("connection refused"));
          handler(*node_.member(), [scheduler = &scheduler_, deliver](absl::StatusOr<Response> response) {
            scheduler->After(
                scheduler->Between(kMinDelay, kMaxDelay),
                [deliver, response = std::move(response)]() mutable { deliver(std::move(response)); });
          });
        });
  }

  template <typename Response, typename Request>
  void Operate(const Request& request, Done<Response> done) {
    const size_t at = history_.operations.size();
    Operation& operation = history_.operations.emplace_back();
    operation.client = client_;
    operation.member = node_.id();
    operation.invoked = scheduler_.now();
    operation.request = request;
    auto noted = [history = &history_, scheduler = &scheduler_, at,
                  done = std::move(done)](absl::StatusOr<Response> response) mutable {
      Operation& op = history->operations[at];
      if (response.ok()) {
        op.outcome = Operation::Outcome::kAnswered;
        op.response = *response;
        op.returned = scheduler->now();
      } else if (NeverHappened(MessageView(response.status()))) {
        op.outcome = Operation::Outcome::kRefused;
        op.error = std::string(response.status().message());
        op.returned = scheduler->now();
      }
      done(std::move(response));
    };
    Send<Response>(std::move(noted), [node = &node_, request](member::Member&, const auto& answer) {
      Ask(*node, request, [answer](absl::StatusOr<Operation::Response> response) {
        if (!response.ok()) return answer(response.status());
        answer(std::get<Response>(*std::move(response)));
      });
    });
  }

  void Take() {
    if (stream_ == nullptr || node_.paused()) return;
    for (const mvcc::WatchBatch& batch : mvcc::testing::Whole(*stream_, stream_->Take(1 << 16).batches)) {
      etcdserverpb::WatchResponse response;
      std::string encoded;
      for (const Bytes& event : batch.events) encoded += event.view();
      if (!response.ParseFromString(encoded)) std::abort();
      response.set_canceled(batch.compact_revision != 0);
      response.set_compact_revision(batch.compact_revision);
      if (on_response_) on_response_(std::move(response));  // the callback may start another call
      if (stream_ == nullptr) return;
    }
  }

  Locker& locker_;
  const Alive::Handle locker_alive_;
  const uint64_t number_ = ++locker_.last_calls_;
  const uint64_t client_;
  Node& node_;
  const uint64_t start_;  // of the node's process
  Scheduler& scheduler_;
  History& history_;
  uint64_t call_ = 0;
  std::unique_ptr<reads::WatchStream> stream_;
  Done<etcdserverpb::WatchResponse> on_response_;
  Alive alive_;
};

Locker::Locker(uint64_t id, Scheduler* scheduler, Client::Nodes nodes, History* history)
    : id_(id), scheduler_(*scheduler), nodes_(std::move(nodes)), history_(*history) {}

Locker::~Locker() = default;

void Locker::Start() { ScheduleNext(); }

void Locker::ScheduleNext() {
  waiting_ = false;
  place_.reset();
  if (!stopped_) scheduler_.After(scheduler_.Between(0, 1'000 * kMillisecond), [this] { Acquire(); });
}

void Locker::Acquire() {
  const std::vector<Node*>& nodes = nodes_();
  node_ = nodes[scheduler_.chance().Below(nodes.size())];
  if (stopped_ || !node_->ready()) return ScheduleNext();
  auto granting = std::make_shared<Calls>(this);
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(static_cast<int64_t>(id_ << 32 | ++leases_));
  grant.set_ttl(2 + static_cast<int64_t>(scheduler_.chance().Below(6)));
  granting->Grant(grant, [this, granting, lease = grant.id()](
                             const absl::StatusOr<etcdserverpb::LeaseGrantResponse>& granted) {
    if (!granted.ok()) return ScheduleNext();
    name_ = fmt::format("lock{}", scheduler_.chance().Below(kLocks));
    Enter(lease);
  });
}

void Locker::Enter(int64_t lease) {
  place_ = std::make_shared<lock::QueuePlace>(
      std::make_unique<Calls>(this),
      lock::QueuePlace::Options{.name = name_, .lease = lease, .value = "", .lost_error = "the lease ended"});
  waiting_ = true;
  const auto is_awaited = [this, weak = std::weak_ptr(place_)] { return waiting_ && weak.lock() == place_; };
  place_->Enter([this, is_awaited](const absl::Status& status) {
    if (is_awaited()) OnHeld(status);
  });
  // Some clients give up early.
  const Instant timeout = (scheduler_.chance().OneIn(1, 2) ? 20'000 : 1'500) * kMillisecond;
  scheduler_.After(scheduler_.Between(0, timeout), [this, is_awaited, lease] {
    if (is_awaited()) Abandon(lease);
  });
}

void Locker::Abandon(int64_t lease) {
  // A stalled server misses the event that grants the lock.
  if (scheduler_.chance().OneIn(1, 2)) calls_.rbegin()->second->StopWatching();
  scheduler_.After(scheduler_.Between(0, 4'000 * kMillisecond), [place = place_] { place->Leave(); });
  const std::vector<Node*>& nodes = nodes_();
  node_ = nodes[scheduler_.chance().Below(nodes.size())];
  if (stopped_ || !node_->ready() || scheduler_.chance().OneIn(1, 3)) return ScheduleNext();
  Enter(lease);
}

void Locker::OnHeld(const absl::Status& status) {
  waiting_ = false;
  // Deferred, because the QueuePlace is still running.
  scheduler_.After(0, [this, status] {
    if (!status.ok()) return ScheduleNext();
    history_.locks.push_back({.client = id_,
                              .name = name_,
                              .key = place_->key(),
                              .key_revision = place_->revision(),
                              .revision = place_->held().revision()});
    // May exceed the lease's TTL, as for a paused process.
    scheduler_.After(scheduler_.Between(0, 6'000 * kMillisecond),
                     [this, held = history_.locks.size() - 1] { Release(held); });
  });
}

void Locker::Release(size_t held) {
  if (!scheduler_.chance().OneIn(1, 4)) {
    history_.locks[held].given_back = scheduler_.now();
    place_->Release();
  }
  ScheduleNext();
}

void Locker::Leave(const Node& node) {
  // Break may destroy any element of `calls_`.
  for (auto calls = calls_.begin(); calls != calls_.end();) {
    const uint64_t number = calls->first;
    calls->second->Break(node);
    calls = calls_.upper_bound(number);
  }
}

}  // namespace kvorum::sim
