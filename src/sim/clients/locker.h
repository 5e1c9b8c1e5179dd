#pragma once

#include <map>
#include <memory>
#include <string>

#include "api/lock/queue_place.h"
#include "base/alive.h"
#include "sim/check/history.h"
#include "sim/client.h"
#include "sim/node.h"
#include "sim/scheduler.h"

namespace kvorum::sim {

/// A client that acquires a lock with the lock service's code, holds the lock, possibly beyond the lease's
/// TTL, and usually releases it. Sometimes the client abandons a call and retries on another member, and the
/// first member notices seconds later.
class Locker {
 public:
  Locker(uint64_t id, Scheduler* scheduler, Client::Nodes nodes, History* history);
  ~Locker();

  void Start();
  void Stop() { stopped_ = true; }
  /// The process of `node` is exiting.
  void Leave(const Node& node);

 private:
  class Calls;

  void ScheduleNext();
  void Acquire();
  void Enter(int64_t lease);
  void Abandon(int64_t lease);
  void OnHeld(const absl::Status& status);
  void Release(size_t held);

  const uint64_t id_;
  Scheduler& scheduler_;
  const Client::Nodes nodes_;
  History& history_;
  bool stopped_ = false;
  uint64_t leases_ = 0;
  Node* node_ = nullptr;
  uint64_t values_ = 0;
  uint64_t last_calls_ = 0;
  std::map<uint64_t, Calls*> calls_;  // all live objects, by number
  std::string name_;
  std::shared_ptr<lock::QueuePlace> place_;
  bool waiting_ = false;  // for place_
  Alive alive_;
};

}  // namespace kvorum::sim
