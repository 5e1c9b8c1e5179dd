#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "http/io/loop.h"

namespace kvorum::api_v2 {

class KeyWatch;

/// Carries events from the writer's thread to the watches of one loop: one post for all that came since the
/// last. Shared with the posted task, which may outlive the handler.
class EventDispatcher final : public http::TurnEnd, public std::enable_shared_from_this<EventDispatcher> {
 public:
  explicit EventDispatcher(http::Loop* loop) : loop_(*loop) {}

  /// On the writer's thread. `body`: null: no more comes.
  void Dispatch(KeyWatch* watch, const std::shared_ptr<const std::string>& body);
  /// Nothing is delivered to `watch` any more. On the loop. REQUIRES: nothing is put for it any more
  void Forget(KeyWatch* watch);
  /// Differs between turns of the loop. What was delivered in an earlier one was offered to the system since.
  uint32_t turn() const { return turn_; }

  void OnTurnEnd() override;

 private:
  /// Deliveries in their order: `watches`, cut into runs that get the same body.
  struct Batch {
    struct Run {
      std::shared_ptr<const std::string> body;
      size_t end;  // in `watches`
    };
    std::vector<Run> runs;
    std::vector<KeyWatch*> watches;  // null: forgotten

    void Remove(KeyWatch* watch);
  };

  void Post();
  /// A part of what waits; the rest has its turn after others.
  void Deliver();

  http::Loop& loop_;
  absl::Mutex mutex_;
  Batch waiting_ ABSL_GUARDED_BY(mutex_);
  // The loop's: the batch under way.
  Batch delivering_;
  size_t next_watch_ = 0;
  size_t next_run_ = 0;
  uint32_t turn_ = 0;
  bool turn_begun_ = false;
};

}  // namespace kvorum::api_v2
