#pragma once

#include <chrono>
#include <functional>
#include <string>
#include <vector>

#include "base/executor.h"

namespace kvorum::cmd {

/// Sends keep-alives to the service manager (systemd's WatchdogSec=). A task visits each executor in turn,
/// and sends one message per round. If an executor hangs, the messages stop, and the manager restarts the
/// process.
///
/// The messages also stop while `why_not_alive` returns a reason, which is sent as the status. The watchdog
/// must outlive the executors' last task.
class Watchdog {
 public:
  /// `why_not_alive` runs on the executors, and may be null.
  explicit Watchdog(std::vector<Executor*> executors, std::function<std::string()> why_not_alive = nullptr);

  /// Does nothing if the service has no watchdog. Runs until the executors stop.
  void Start();

  /// The service manager's timeout, which is three message intervals; zero if this process has no watchdog.
  static std::chrono::microseconds Timeout();

 private:
  void Visit(size_t position);

  const std::vector<Executor*> executors_;
  const std::function<std::string()> why_not_alive_;
  std::string status_;
  std::chrono::microseconds interval_{0};
};

}  // namespace kvorum::cmd
