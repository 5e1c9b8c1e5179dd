#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "sim/explorer/scenarios.h"

namespace kvorum::explorer {

struct Finding {
  size_t states = 0;
  size_t undetectable = 0;         ///< of these: two histories, of which no voter could have known
  std::string wrong;               ///< empty if all promises hold
  std::vector<std::string> story;  ///< one of the shortest
};

/// Visits every state, breadth first. From each, it also lets the faults end.
Finding Explore(const Scenario& scenario);

}  // namespace kvorum::explorer
