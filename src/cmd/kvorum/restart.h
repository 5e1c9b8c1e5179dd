#pragma once

#include <set>
#include <string>
#include <vector>

#include "base/json_logger.h"

namespace kvorum::cmd {

/// Runs the program again in the same process, with the same id, arguments and inherited files, so that no
/// service manager sees it end. A repair begins this way: after LMDB has met a damaged page, neither the
/// memory nor the locks of the process can be trusted.
class Restart {
 public:
  /// To be called before anything is opened.
  explicit Restart(std::vector<std::string> arguments);

  /// This run began with Now.
  bool has_happened() const { return has_happened_; }
  /// From any thread. Exits with status 1 if it fails.
  [[noreturn]] void Now(JsonLogger& logger) const;

 private:
  const std::vector<std::string> arguments_;
  std::set<int> inherited_;
  bool has_happened_ = false;
};

}  // namespace kvorum::cmd
