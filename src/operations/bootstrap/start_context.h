#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "operations/bootstrap/plan.h"

namespace kvorum::bootstrap {

/// The inputs and the working state of one call of Decide, shared by the rows of the startup table.
struct StartContext {
  const LocalState& local;
  const Flags& flags;
  const Heard& heard;
  IdentityRecord record;  ///< saved with the plan
  member::Greeting own;   ///< this machine's handshake; `own.cluster` follows `record.cluster`

  Plan Do(Plan::Action action, std::string reason = "", std::string advice = "") const {
    return {.action = action, .record = record, .reason = std::move(reason), .advice = std::move(advice)};
  }
  Plan Wait(std::string reason, std::string advice = "") const {
    return Do(Plan::Action::kWait, std::move(reason), std::move(advice));
  }
  Plan Leave(std::string_view why);

  /// The worst standing that any of Members() reports for this machine.
  member::Greeting::Standing WorstStanding() const;
  /// The running members of this machine's cluster and history that have responded or made contact.
  std::vector<const member::Greeting*> Members() const;
  const member::Greeting* Leader() const;
  /// Whether another member knows that this member ID has served.
  bool HasRun() const;
};

/// Returns nothing once the empty machine belongs to a cluster. formation.cc describes the protocol.
std::optional<Plan> FindCluster(StartContext& start);

}  // namespace kvorum::bootstrap
