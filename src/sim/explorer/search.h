#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "sim/explorer/scenarios.h"

namespace kvorum::explorer {

struct Finding {
  size_t states = 0;
  size_t undetectable = 0;         ///< states with a violation that no voter could have detected
  std::string violation;           ///< empty if all properties hold
  std::vector<std::string> trace;  ///< a shortest path to the violation
};

/// Visits every state, breadth first, and checks that the cluster recovers from each once the faults end.
Finding Explore(const Scenario& scenario);

}  // namespace kvorum::explorer
