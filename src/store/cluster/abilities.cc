#include "store/cluster/abilities.h"

#include <algorithm>
#include <iterator>

#include "fmt/format.h"

namespace kvorum::cluster {

Abilities DefaultAbilities() { return {std::string(kLeaseCountdown), std::string(kOwnPromotion)}; }

Abilities KnownAbilities() {
  Abilities known = DefaultAbilities();
  known.emplace(kAutopilot);
  return known;
}

Abilities Common(const Abilities& a, const Abilities& b) {
  Abilities common;
  std::ranges::set_intersection(a, b, std::inserter(common, common.end()));
  return common;
}

absl::Status CheckKnown(const Abilities& in_use) {
  const Abilities known = KnownAbilities();
  for (const std::string& name : in_use) {
    if (known.contains(name) || name == kRaiseByTerm) continue;
    return absl::FailedPreconditionError(fmt::format(
        "the cluster uses the capability \"{0}\", which this release lacks: start a release that supports "
        "it. To turn the capability off, run that release once with --disable-abilities={0}",
        name));
  }
  return absl::OkStatus();
}

}  // namespace kvorum::cluster
