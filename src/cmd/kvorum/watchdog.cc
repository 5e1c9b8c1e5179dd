#include "cmd/kvorum/watchdog.h"

#include <unistd.h>

#include <cstdlib>
#include <utility>

#include "absl/strings/numbers.h"
#include "cmd/kvorum/process.h"

namespace kvorum::cmd {

Watchdog::Watchdog(std::vector<Executor*> executors, std::function<std::string()> why_not_alive)
    : executors_(std::move(executors)), why_not_alive_(std::move(why_not_alive)) {}

std::chrono::microseconds Watchdog::Timeout() {
  const char* const timeout = getenv("WATCHDOG_USEC");
  const char* const pid = getenv("WATCHDOG_PID");
  int64_t microseconds = 0;
  if (timeout == nullptr || !absl::SimpleAtoi(timeout, &microseconds) || microseconds < 0) return {};
  int64_t process = 0;
  // Child processes inherit the variables, which do not apply to them.
  if (pid != nullptr && (!absl::SimpleAtoi(pid, &process) || process != getpid())) return {};
  return std::chrono::microseconds(microseconds);
}

void Watchdog::Start() {
  interval_ = Timeout() / 3;
  if (interval_.count() == 0) return;
  executors_.front()->Post([this] { Visit(0); });
}

void Watchdog::Visit(size_t position) {
  if (position < executors_.size()) {
    executors_[position]->Post([this, position] { Visit(position + 1); });
    return;
  }
  const std::string why = why_not_alive_ ? why_not_alive_() : "";
  if (std::exchange(status_, why) != why) NotifyServiceManager("STATUS=" + why);
  if (why.empty()) NotifyServiceManager("WATCHDOG=1");
  executors_.front()->PostAfter(interval_, [this] { Visit(0); });
}

}  // namespace kvorum::cmd
