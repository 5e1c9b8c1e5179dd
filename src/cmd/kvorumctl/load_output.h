#pragma once

#include <cstddef>
#include <string>

#include "cmd/cli/json_object.h"
#include "cmd/kvorumctl/loads.h"

namespace kvorum::ctl {

// What `top` shows of the loads: the `count` busiest clients and prefixes, and as many of the clients that
// are refused most or hold most memory.

/// Lines in which all names are escaped.
std::string LoadsText(const Loads& loads, size_t count);
cli::JsonObject LoadsJson(const Loads& loads, size_t count);

}  // namespace kvorum::ctl
