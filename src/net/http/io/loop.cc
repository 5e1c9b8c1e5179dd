#include "net/http/io/loop.h"

namespace kvorum::http {
namespace {

thread_local const Loop* current_loop = nullptr;

}  // namespace

Loop::OwnThread::OwnThread(const Loop* loop) : before_(std::exchange(current_loop, loop)) {}

Loop::OwnThread::~OwnThread() { current_loop = before_; }

bool Loop::InThread() const { return current_loop == this; }

void Loop::AtTurnEnd(std::shared_ptr<TurnEnd> work) {
  turn_ends_.push_back(std::move(work));
  if (turn_depth_ == 0) PutOff([] {});  // the loop's thread has ended, or is about to
}

void Loop::RunTurnEnds() {
  // Work may leave more work behind.
  while (!turn_ends_.empty()) {
    running_turn_ends_.swap(turn_ends_);
    for (std::shared_ptr<TurnEnd>& work : running_turn_ends_) {
      work->OnTurnEnd();
      work.reset();
    }
    running_turn_ends_.clear();
  }
}

}  // namespace kvorum::http
