#pragma once

#include "http/io/loop.h"

namespace kvorum::http {

/// Implements Loop::Read.
void ReadFileOn(Loop& loop, DirectRead* read, Executor::Task done);

}  // namespace kvorum::http
