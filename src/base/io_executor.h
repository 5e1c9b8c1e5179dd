#pragma once

#include "base/executor.h"

namespace kvorum {

struct DirectRead;

/// An executor that must never wait for a disk, and so can read files without waiting.
class IoExecutor : public Executor {
 public:
  /// Begins `read`. `done` runs on this executor, never inside the call, when it has succeeded or failed.
  /// To be called on this executor. REQUIRES: `read` lives until then
  virtual void Read(DirectRead* read, Task done) = 0;
};

}  // namespace kvorum
