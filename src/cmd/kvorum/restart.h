#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/json_logger.h"

namespace kvorum::cmd {

/// Re-executes the program with the same process ID, arguments and inherited files, so that the service
/// manager sees no exit. A repair begins this way: after LMDB has hit a corrupt page, neither the memory nor
/// the locks of the process can be trusted.
class Restart {
 public:
  /// To be called before anything is opened.
  explicit Restart(std::vector<std::string> arguments);

  /// Whether this run was started by Now.
  bool has_happened() const { return has_happened_; }
  /// Thread-safe. Exits with status 1 on failure.
  [[noreturn]] void Now(JsonLogger& logger) const;

 private:
  const std::vector<std::string> arguments_;
  std::set<int> inherited_;
  bool has_happened_ = false;
};

}  // namespace kvorum::cmd
