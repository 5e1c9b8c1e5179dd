#pragma once

#include <deque>
#include <map>
#include <utility>

namespace kvorum {

/// A queue whose owners take turns: an item waits for at most one item of each other owner, however many
/// items those owners have queued. An owner without items takes no memory. Not thread-safe.
template <typename Owner, typename Item>
class RoundRobin {
 public:
  RoundRobin() = default;
  RoundRobin(const RoundRobin&) = delete;
  RoundRobin& operator=(const RoundRobin&) = delete;

  bool empty() const { return turns_.empty(); }

  void Push(const Owner& owner, Item item) { QueueOf(owner).push_back(std::move(item)); }
  /// Puts the item ahead of its owner's other items.
  void PushFront(const Owner& owner, Item item) { QueueOf(owner).push_front(std::move(item)); }

  /// REQUIRES: !empty()
  Item Pop() {
    const auto next = turns_.front();
    turns_.pop_front();
    Item item = std::move(next->second.front());
    next->second.pop_front();
    if (next->second.empty()) {
      queues_.erase(next);
    } else {
      turns_.push_back(next);
    }
    return item;
  }

 private:
  using Queues = std::map<Owner, std::deque<Item>>;

  std::deque<Item>& QueueOf(const Owner& owner) {
    const auto [queue, is_new] = queues_.try_emplace(owner);
    if (is_new) turns_.push_back(queue);
    return queue->second;
  }

  Queues queues_;  // no queue is empty
  std::deque<typename Queues::iterator> turns_;
};

}  // namespace kvorum
