#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "net/http/io/loop.h"

namespace kvorum::api_v2 {

class KeyWatch;

/// Passes events from the writer's thread to the watches of one loop, with one posted task per batch. Shared
/// with that task, which may outlive the handler.
class EventDispatcher final : public http::TurnEnd, public std::enable_shared_from_this<EventDispatcher> {
 public:
  explicit EventDispatcher(http::Loop* loop) : loop_(*loop) {}

  /// Runs on the writer's thread. A null `body` ends the watch.
  void Dispatch(KeyWatch* watch, const std::shared_ptr<const std::string>& body);
  /// Drops the pending deliveries to `watch`. Runs on the loop.
  /// REQUIRES: no further Dispatch for `watch`
  void Forget(KeyWatch* watch);
  /// Changes between turns of the loop. Events delivered in an earlier turn have been offered to the socket.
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
  /// Delivers a limited number of events, and posts a task for the rest.
  void Deliver();

  http::Loop& loop_;
  absl::Mutex mutex_;
  Batch waiting_ ABSL_GUARDED_BY(mutex_);
  // The current batch. Owned by the loop.
  Batch delivering_;
  size_t next_watch_ = 0;
  size_t next_run_ = 0;
  uint32_t turn_ = 0;
  bool turn_begun_ = false;
};

}  // namespace kvorum::api_v2
