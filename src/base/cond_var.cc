#include "base/cond_var.h"

#include <linux/futex.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <ctime>

#include "base/check.h"

namespace kvorum {
namespace {

/// Sleeps until woken, provided that `word` equals `expected`. Returns false at `deadline`, which may be
/// null.
bool Sleep(std::atomic<uint32_t>* word, uint32_t expected, const timespec* deadline) {
  // Unlike FUTEX_WAIT, FUTEX_WAIT_BITSET takes an absolute CLOCK_MONOTONIC time.
  const long result = syscall(SYS_futex, word, FUTEX_WAIT_BITSET_PRIVATE, expected, deadline, nullptr,
                              FUTEX_BITSET_MATCH_ANY);
  return result == 0 || errno != ETIMEDOUT;
}

/// The kernel uses only the address, so the CondVar may already be destroyed.
void Wake(std::atomic<uint32_t>* word) { syscall(SYS_futex, word, FUTEX_WAKE_PRIVATE, INT_MAX); }

timespec TimespecOf(MonotonicTime time) {
  const auto since_start = std::max(time.time_since_epoch(), MonotonicTime::duration(0));
  const auto seconds = std::chrono::duration_cast<std::chrono::seconds>(since_start);
  return {.tv_sec = seconds.count(), .tv_nsec = (since_start - seconds).count()};
}

}  // namespace

void CondVar::Wait(absl::Mutex* mutex) {
  const uint32_t signals = signals_.load(std::memory_order_relaxed);
  ++waiters_;
  mutex->Unlock();
  Sleep(&signals_, signals, nullptr);
  mutex->Lock();
  --waiters_;
}

bool CondVar::WaitUntil(absl::Mutex* mutex, MonotonicTime deadline) {
  const timespec until = TimespecOf(deadline);
  const uint32_t signals = signals_.load(std::memory_order_relaxed);
  ++waiters_;
  mutex->Unlock();
  const bool woken = Sleep(&signals_, signals, &until);
  mutex->Lock();
  --waiters_;
  return woken;
}

std::atomic<uint32_t>* CondVar::EndWaits() {
  if (waiters_ == 0) return nullptr;
  signals_.fetch_add(1, std::memory_order_relaxed);
  return &signals_;
}

void CondVar::SignalAll() {
  if (std::atomic<uint32_t>* signalled = EndWaits()) Wake(signalled);
}

WakingLock::~WakingLock() {
  mutex_->Unlock();
  if (signalled_ != nullptr) Wake(signalled_);
}

void WakingLock::SignalAll(CondVar& condition) {
  std::atomic<uint32_t>* const signalled = condition.EndWaits();
  KVORUM_CHECK(signalled_ == nullptr || signalled == nullptr || signalled == signalled_,
               "two conditions signalled through one lock");
  if (signalled != nullptr) signalled_ = signalled;
}

}  // namespace kvorum
