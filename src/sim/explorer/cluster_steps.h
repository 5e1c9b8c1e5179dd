#pragma once

#include <string>

#include "sim/explorer/model.h"

namespace kvorum::explorer {

/// The steps of running members: elections, commits, catching up, admissions, promotions and handshakes.
void ForEachClusterStep(Model& model, const World& world, Visit visit);
/// Writes, stops and the scenario's faults.
void ForEachDisturbance(Model& model, const World& world, Visit visit);

/// Whether machine `i` runs in a cluster that has a leader with a majority.
bool Serves(const Model& model, const World& world, size_t i);
/// Whether machine `i` runs without a majority. `kvorumctl status` then names the remedy.
bool LacksMajority(const Model& model, const World& world, size_t i);

}  // namespace kvorum::explorer
