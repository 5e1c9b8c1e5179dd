#pragma once

#include <memory>
#include <string>

#include "sim/check/history.h"
#include "sim/client.h"
#include "sim/node.h"
#include "sim/scheduler.h"
#include "store/reads/watch_stream.h"

namespace kvorum::sim {

/// A user who watches keys, with or without permission, and records the events received.
class UserWatcher {
 public:
  UserWatcher(std::string user, Scheduler* scheduler, Client::Nodes nodes, History* history)
      : user_(std::move(user)), scheduler_(*scheduler), nodes_(std::move(nodes)), history_(*history) {}

  void Start() { ScheduleNext(); }
  void Stop() { stopped_ = true; }
  /// The process of `node` is exiting.
  void Leave(const Node& node) {
    if (node_ == &node) stream_.reset();
  }

 private:
  void ScheduleNext();
  void Open();
  void Take(uint64_t attempt);

  const std::string user_;
  Scheduler& scheduler_;
  const Client::Nodes nodes_;
  History& history_;
  bool stopped_ = false;
  uint64_t attempt_ = 0;
  Node* node_ = nullptr;
  std::unique_ptr<reads::WatchStream> stream_;
};

}  // namespace kvorum::sim
