#pragma once

#include <functional>
#include <map>

#include "sim/stage.h"

namespace kvorum::sim {

/// Asks the members how the cluster is, as `kvorumctl status` does, and compares that with how it is.
class StatusCheck {
 public:
  using Done = std::function<void(const health::ClusterHealth&)>;

  explicit StatusCheck(Stage* stage) : stage_(*stage) {}

  /// From now on it asks every few seconds.
  void Begin();
  void End() { is_over_ = true; }
  /// `done` gets the view that the command would show if it were given one member, unless nobody answers.
  void Ask(Done done);

 private:
  void NoteRunning();
  void Look();
  void Check(const Node& observer, const health::ClusterHealth& view, Instant asked_at);

  Stage& stage_;
  std::map<MemberId, Instant> ran_at_;  // when its process last ran
  uint64_t looks_ = 0;
  bool is_over_ = false;
};

}  // namespace kvorum::sim
