#include "sim/runtime/fiber.h"

#include <utility>

namespace kvorum::sim {
namespace {

void AwaitTurn(sem_t* turn) {
  while (sem_wait(turn) != 0) {  // a signal has come
  }
}

}  // namespace

Fiber::Fiber(absl::AnyInvocable<void()> work) : work_(std::move(work)) {
  sem_init(&fiber_turn_, 0, 0);
  sem_init(&caller_turn_, 0, 0);
}

Fiber::~Fiber() {
  sem_destroy(&fiber_turn_);
  sem_destroy(&caller_turn_);
}

bool Fiber::Resume() {
  if (!thread_.joinable()) {
    thread_ = std::thread([this] {
      AwaitTurn(&fiber_turn_);
      work_();
      has_ended_ = true;
      sem_post(&caller_turn_);
    });
  }
  sem_post(&fiber_turn_);
  AwaitTurn(&caller_turn_);
  if (has_ended_) thread_.join();
  return has_ended_;
}

void Fiber::Yield() {
  sem_post(&caller_turn_);
  AwaitTurn(&fiber_turn_);
}

}  // namespace kvorum::sim
