#include "cmd/cli/on_interrupt.h"

#include <atomic>

namespace kvorum::cli {
namespace {

std::atomic<void (*)()> pending_undo{nullptr};

void UndoAndEnd(int number) {
  pending_undo.load()();
  signal(number, SIG_DFL);
  raise(number);
}

}  // namespace

OnInterrupt::OnInterrupt(void (*undo)()) {
  pending_undo = undo;
  struct sigaction action{};
  action.sa_handler = &UndoAndEnd;
  for (size_t i = 0; i < kSignals.size(); ++i) {
    sigaction(kSignals[i], nullptr, &previous_[i]);
    if (previous_[i].sa_handler != SIG_IGN) sigaction(kSignals[i], &action, nullptr);
  }
}

OnInterrupt::~OnInterrupt() {
  for (size_t i = 0; i < kSignals.size(); ++i) sigaction(kSignals[i], &previous_[i], nullptr);
}

}  // namespace kvorum::cli
