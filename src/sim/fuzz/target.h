#pragma once

#include <cstdint>
#include <vector>

#include "sim/clients/wire.h"
#include "sim/fuzz/mutator.h"
#include "sim/scenarios/scene.h"

namespace kvorum::sim {

/// The cluster that a script runs against. It starts with a few keys, and a lease with the ID 7.
class FuzzTarget {
 public:
  explicit FuzzTarget(uint64_t members);

  Scene& scene() { return scene_; }
  Wire& wire() { return *scene_.node(0).wire(); }
  Mutator MutatorOf(const Step& step) const;

  /// Runs the actions `wait` and `restart`, and the HTTP methods, whose body is `PATH CONTENT`. Returns false
  /// for any other action.
  bool RunCommonStep(const Step& step, Node& node, uint16_t port, const http::Headers& headers);
  /// Lets a request arrive and be answered. Calls that take longer go on during the next steps.
  void LetRequestRun();
  /// From now on, members may stop with an error, because a peer has told them something untrue.
  void AllowStops() { allows_stops_ = true; }
  /// Checks that no member has failed, also when it replays its log.
  void Finish();

 private:
  void CheckRunning(const Node& node) const;
  void Restart(Node& node);

  Scene scene_;
  bool allows_stops_ = false;
};

}  // namespace kvorum::sim
