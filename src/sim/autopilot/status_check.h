#pragma once

#include <functional>
#include <map>

#include "sim/stage.h"

namespace kvorum::sim {

/// Queries the members as `kvorumctl status` does, and compares their views with the true state.
class StatusCheck {
 public:
  using Done = std::function<void(const health::ClusterHealth&)>;

  explicit StatusCheck(Stage* stage) : stage_(*stage) {}

  /// Starts querying every few seconds.
  void Begin();
  void End() { is_over_ = true; }
  /// `done` gets the view that the command would show for a random endpoint, unless no member responds.
  void Query(Done done);

 private:
  void NoteRunning();
  void Poll();
  void Check(const Node& observer, const health::ClusterHealth& view, Instant asked_at);

  Stage& stage_;
  std::map<MemberId, Instant> ran_at_;  // when each member's process last ran
  uint64_t polls_ = 0;
  bool is_over_ = false;
};

}  // namespace kvorum::sim
