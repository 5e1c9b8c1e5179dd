#pragma once

#include <signal.h>

#include <array>

namespace kvorum::cli {

/// While this object exists, a signal that asks the process to end first runs `undo`, and then ends the
/// process. An ignored signal stays ignored.
/// REQUIRES: `undo` is async-signal-safe, and only one such object exists at a time
class OnInterrupt {
 public:
  explicit OnInterrupt(void (*undo)());
  ~OnInterrupt();
  OnInterrupt(const OnInterrupt&) = delete;
  OnInterrupt& operator=(const OnInterrupt&) = delete;

 private:
  static constexpr std::array kSignals = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
  std::array<struct sigaction, kSignals.size()> previous_{};
};

}  // namespace kvorum::cli
