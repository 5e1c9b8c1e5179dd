#pragma once

#include <string>

#include "sim/explorer/model.h"

namespace kvorum::explorer {

/// What members that run do by themselves: they elect, commit, catch up, admit, promote and greet.
void ForEachClusterStep(Model& model, const World& world, Visit visit);
/// Writes, stops and the scenario's faults.
void ForEachDisturbance(Model& model, const World& world, Visit visit);

/// It runs in a cluster that has a leader with a majority.
bool Serves(const Model& model, const World& world, size_t i);
/// It runs without a majority, for which `kvorumctl status` names the command.
bool LacksMajority(const Model& model, const World& world, size_t i);

}  // namespace kvorum::explorer
