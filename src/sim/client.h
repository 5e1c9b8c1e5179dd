#pragma once

#include <functional>
#include <string>
#include <vector>

#include "sim/check/history.h"
#include "sim/errand.h"
#include "sim/node.h"
#include "sim/truth.h"
#include "sim/workload.h"

namespace kvorum::sim {

/// One client of the key-value API: sends a request to some member, waits for the answer or gives up, and
/// notes what became of it. The way there and back takes time, and ends where the process does.
class Client {
 public:
  using Nodes = std::function<const std::vector<Node*>&()>;

  /// Everything is borrowed. `user`: empty: one who may do everything.
  Client(uint64_t id, std::string user, Scheduler* scheduler, const Workload* workload, const Truth* truth,
         Nodes nodes, History* history);

  void Start();
  /// No new request is begun.
  void Stop() { stopped_ = true; }
  bool idle() const { return !errand_.under_way(); }
  uint64_t answered() const { return answered_; }

 private:
  using Answer = absl::StatusOr<Operation::Response>;

  void Next();
  void Begin(Operation::Request request);
  Node* Choose();
  void Arrive(size_t at, const Errand::Trip& trip);
  void Return(size_t at, const Errand::Trip& trip, Answer&& answer);
  void Finish();

  const uint64_t id_;
  const std::string user_;
  Scheduler* const scheduler_;
  Errand errand_;
  const Workload* const workload_;
  Requests requests_;
  const Truth* const truth_;
  const Nodes nodes_;
  History* const history_;
  Node* node_ = nullptr;  // where the last request went
  bool stopped_ = false;
  uint64_t answered_ = 0;
};

/// Sends `request` of `user` to the v3 API, or to the member where the node has none; `done` runs once, at
/// any time, while the process lives.
void Ask(Node& node, const Operation::Request& request,
         absl::AnyInvocable<void(absl::StatusOr<Operation::Response>)> done,
         const std::string& user = std::string(auth::kRoot));

}  // namespace kvorum::sim
