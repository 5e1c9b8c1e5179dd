#pragma once

#include <string>

#include "cmd/setup/request.h"
#include "cmd/setup/setup.h"

namespace kvorum::setup {

/// What a run has done, and the commands that remain. Only the lines with commands are indented.
std::string Instructions(const Request& request, const Outcome& outcome);

}  // namespace kvorum::setup
