#include "node/member/client_hold.h"

#include <algorithm>
#include <utility>

#include "node/member/errors.h"

namespace kvorum::member {

void ClientHold::Wait(Done done) {
  absl::ReleasableMutexLock lock(&mutex_);
  const State state = state_.load();
  if (state == State::kHolding) return waiters_.push_back({held_, std::move(done)});
  lock.Release();
  done(state == State::kOpen ? absl::OkStatus() : OutvotedError());
}

void ClientHold::Hold(uint64_t index) {
  const absl::MutexLock lock(&mutex_);
  held_ = std::max(held_, index);
  SetState(is_refusing());
}

void ClientHold::Release(uint64_t index) {
  {
    const absl::MutexLock lock(&mutex_);
    released_ = std::max(released_, index);
    SetState(is_refusing());
  }
  Finish(index, absl::OkStatus());
}

void ClientHold::Refuse() {
  absl::ReleasableMutexLock lock(&mutex_);
  if (is_refusing()) return;
  SetState(true);
  const std::vector<std::function<void()>> listeners = listeners_;
  lock.Release();
  Finish(UINT64_MAX, OutvotedError());
  for (const std::function<void()>& listener : listeners) listener();
}

void ClientHold::Resume() {
  const absl::MutexLock lock(&mutex_);
  SetState(false);
}

void ClientHold::Stop() {
  {
    const absl::MutexLock lock(&mutex_);
    released_ = UINT64_MAX;
    SetState(is_refusing());
  }
  Finish(UINT64_MAX, StoppedError());
}

void ClientHold::OnRefusal(std::function<void()> listener) {
  const absl::MutexLock lock(&mutex_);
  listeners_.push_back(std::move(listener));
}

void ClientHold::Finish(uint64_t index, const absl::Status& status) {
  std::vector<Done> finished;
  {
    const absl::MutexLock lock(&mutex_);
    for (; !waiters_.empty() && waiters_.front().index <= index; waiters_.pop_front())
      finished.push_back(std::move(waiters_.front().done));
  }
  for (Done& done : finished) done(status);
}

void ClientHold::SetState(bool is_refusing) {
  if (is_refusing) return state_.store(State::kRefusing);
  state_.store(held_ > released_ ? State::kHolding : State::kOpen);
}

}  // namespace kvorum::member
