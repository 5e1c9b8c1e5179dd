#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bootstrap/plan.h"

namespace kvorum::bootstrap {

/// One call of Decide, as plan.cc and founding.cc share it.
struct Decision {
  const LocalState& local;
  const Flags& flags;
  const Heard& heard;
  IdentityRecord record;  ///< as it is to be saved
  member::Greeting own;   ///< its cluster follows the record's

  Plan Do(Plan::Action action, std::string reason = "", std::string advice = "") const {
    return {.action = action, .record = record, .reason = std::move(reason), .advice = std::move(advice)};
  }
  Plan Wait(std::string reason, std::string advice = "") const {
    return Do(Plan::Action::kWait, std::move(reason), std::move(advice));
  }
  Plan Leave(std::string_view why);

  /// The worst standing that it has with any of Members().
  member::Greeting::Standing WorstStanding() const;
  /// The running members of its cluster and history that have answered or called.
  std::vector<const member::Greeting*> Members() const;
  const member::Greeting* Leader() const;
  /// The others know that this ID has run.
  bool HasRun() const;
};

/// Nothing if an empty machine has its place now: see founding.cc.
std::optional<Plan> FindPlace(Decision& decision);

}  // namespace kvorum::bootstrap
