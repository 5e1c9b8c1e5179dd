#pragma once

#include "base/executor.h"

namespace kvorum {

struct DirectRead;

/// An executor that must never block on a disk, and therefore offers asynchronous reads.
class IoExecutor : public Executor {
 public:
  /// Starts `read`. On success or failure, `done` runs on this executor, never inside the call.
  /// REQUIRES: called on this executor
  /// REQUIRES: `read` lives until `done` runs
  virtual void Read(DirectRead* read, Task done) = 0;
};

}  // namespace kvorum
