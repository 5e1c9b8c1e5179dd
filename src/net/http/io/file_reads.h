#pragma once

#include "net/http/io/system_loop.h"

namespace kvorum::http {

/// Implements Loop::Read.
void ReadFileOn(SystemLoop& loop, DirectRead* read, Executor::Task done);

}  // namespace kvorum::http
