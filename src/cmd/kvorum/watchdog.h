#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "base/executor.h"

namespace kvorum::cmd {

/// Tells a service manager that wants to hear so (systemd, WatchdogSec=) that the process is alive: a task
/// goes from one executor to the next, and each time that it has been on all of them a message is sent. One
/// that hangs holds the messages up, and the manager starts the process again.
///
/// So does a member that says why it is not alive; the manager is told the reason. Outlives the executors'
/// last task.
class Watchdog {
 public:
  /// `why_not_alive` runs on the executors, and may be null.
  explicit Watchdog(std::vector<Executor*> executors, std::function<std::string()> why_not_alive = nullptr);

  /// Does nothing where nobody asked for it. Ends with the executors.
  void Start();

  /// How long the manager waits, of which a third passes between messages; zero: it does not ask this
  /// process.
  static std::chrono::microseconds Patience();

 private:
  void Visit(size_t position);

  const std::vector<Executor*> executors_;
  const std::function<std::string()> why_not_alive_;
  std::string status_;
  std::chrono::microseconds interval_{0};
};

}  // namespace kvorum::cmd
