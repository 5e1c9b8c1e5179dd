#pragma once

#include "base/executor.h"
#include "base/io_executor.h"

namespace kvorum::reads {

/// The threads for a read that cannot finish inline. Both borrowed.
struct Threads {
  IoExecutor* home = nullptr;  ///< the caller's thread, which must not block
  Executor* bulk = nullptr;    ///< may take long, and wait for the disk
};

}  // namespace kvorum::reads
