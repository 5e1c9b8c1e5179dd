#pragma once

#include "base/executor.h"
#include "base/io_executor.h"

namespace kvorum::reads {

/// Where a read runs that cannot be answered at once. Both borrowed.
struct Threads {
  IoExecutor* home = nullptr;  ///< the caller's, which must not wait
  Executor* bulk = nullptr;    ///< may take long, and wait for the disk
};

}  // namespace kvorum::reads
