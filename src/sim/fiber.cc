#include "sim/fiber.h"

namespace kvorum::sim {

bool Fiber::Resume() {
  std::unique_lock lock(mutex_);
  if (!thread_.joinable()) {
    thread_ = std::thread([this] {
      std::unique_lock<std::mutex>{mutex_}.unlock();  // until Resume has come to rest
      work_();
      const std::lock_guard last(mutex_);
      has_ended_ = true;
      changed_.notify_one();
    });
  }
  fiber_runs_ = true;
  changed_.notify_one();
  changed_.wait(lock, [this] { return !fiber_runs_ || has_ended_; });
  lock.unlock();
  if (has_ended_) thread_.join();
  return has_ended_;
}

void Fiber::Yield() {
  std::unique_lock lock(mutex_);
  fiber_runs_ = false;
  changed_.notify_one();
  changed_.wait(lock, [this] { return fiber_runs_; });
}

}  // namespace kvorum::sim
