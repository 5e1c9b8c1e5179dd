#include <algorithm>
#include <cstdio>
#include <set>
#include <string>

#include "fmt/format.h"
#include "sim/explorer/repair_search.h"
#include "sim/explorer/search.h"

/// usage: kvorum-explore [--deeper] [SCENARIO...]
int main(int argc, char** argv) {
  using namespace kvorum::explorer;  // NOLINT: a program's one function
  std::set<std::string> names(argv + 1, argv + argc);
  const bool deeper = names.erase("--deeper") != 0;
  const std::vector<Scenario> scenarios = Scenarios(deeper);
  const std::vector<RepairScenario> repairs = RepairScenarios(deeper);
  for (const std::string& name : names) {
    if (std::ranges::contains(scenarios, name, &Scenario::name) ||
        std::ranges::contains(repairs, name, &RepairScenario::name))
      continue;
    fmt::print(stderr, "there is no scenario {}: see src/sim/explorer/scenarios.cc\n", name);
    return 2;
  }
  int status = 0;
  const auto explore = [&](const auto& scenario) {
    if (!names.empty() && !names.contains(scenario.name)) return;
    const Finding finding = Explore(scenario);
    fmt::print("scenario {}: {}; {} states, {} undetectable\n", scenario.name,
               finding.violation.empty() ? "holds" : finding.violation, finding.states, finding.undetectable);
    for (const std::string& line : finding.trace) fmt::print("  {}\n", line);
    if (std::fflush(stdout) != 0 || !finding.violation.empty()) status = 1;
  };
  std::ranges::for_each(scenarios, explore);
  std::ranges::for_each(repairs, explore);
  return status;
}
