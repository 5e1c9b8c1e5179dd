#include "sim/explorer/scenarios.h"

namespace kvorum::explorer {

std::vector<Scenario> Scenarios(bool deeper) {
  using enum MachineSpec::Kind;
  const MachineSpec all{{1, 2, 3}};
  const MachineSpec first{{1}};
  const MachineSpec any{{kAny}};
  const MachineSpec restores{.list = {1, 2, 3}, .restores = "backup"};
  const MachineSpec ours{.list = {1, 2, 3}, .token = "ours"};
  const MachineSpec elsewhere{.list = {1, 2, 3}, .advertises = 9};
  const MachineSpec neighbour{.list = {3}, .kind = kNeighbour, .token = "theirs"};
  const MachineSpec left_over{.list = {1, 2, 3}, .kind = kLeftOver};
  const MachineSpec spare{.list = {1, 2, 3}, .kind = kSpare};
  using enum Scenario::Begins;
  if (deeper) {
    return {
        {"founding", {all, all, all}, kCrash | kLate | kWipe, 2},
        {"one-named", {first, first, first}, kCrash | kWipe, 1},
        {"two-named", {{{1, 2}}, {{1, 2}}, all}, kCrash | kWipe, 1},
        {"restoring", {restores, restores, restores}, kCrash | kWipe, 1},
        {"old-image", {first, first, first}, kRollBack, 1},
        {"lost-data", {all, all, all}, kWipe | kLoseLog | kCorruptLog | kRemove, 2, kBootstrapped},
        {"clones", {all, all, all, spare}, kClone, 1, kBootstrapped},
        {"forcing", {all, all, all}, kForce | kWipe, 2, kBootstrapped},
    };
  }
  return {
      {"founding", {all, all, all}, kCrash | kLate | kWipe, 1},
      {"one-named", {first, first}, kCrash | kLate | kWipe, 2},
      {"lists-differ", {{{1, 2}}, all, {{2, 3}}}, kCrash | kLate | kWipe, 3},
      {"shared-name", {any, any, any}, kCrash, 2},
      {"same-address", {elsewhere, elsewhere, elsewhere}, kCrash, 2},
      {"restoring", {{.list = {1, 2}, .restores = "backup"}, {{1, 2}}}, kCrash | kWipe, 2},
      {"other-restores", {{{1, 2}}, {.list = {1, 2}, .restores = "backup"}}, kCrash | kWipe, 2},
      {"archive", {first, first}, kWipe, 2, kWithArchive},
      {"old-image", {first, first}, kRollBack, 1},
      {"neighbour", {ours, ours, neighbour}, kCrash | kWipe, 2},
      {"token-on-one", {{.list = {1}, .token = "ours"}, {.list = {1}, .keeps_token = false}}, kWipe, 1},
      {"left-over", {all, all, all, left_over}, kWipe, 1, kBootstrapped},
      {"lost-data", {all, all, all}, kWipe | kLoseLog | kCorruptLog | kRemove, 1, kBootstrapped},
      {"removal", {all, all, all}, kCorruptLog | kRemove, 2, kBootstrapped},
      {"forcing", {all, all, all}, kForce, 1, kBootstrapped},
      {"leftover-flag", {all, all, all}, kLeftoverForce, 1, kBootstrapped},
      {"leftover-flag-in-growth", {first, first}, kLeftoverForce, 1},
      {"forcing-twice", {first, first}, kForce, 2},
  };
}

std::vector<RepairScenario> RepairScenarios(bool deeper) {
  if (deeper) {
    return {
        {.name = "repair-three", .roles = "VVVL", .max_changes = 2},
        {.name = "repair-four-voters", .roles = "VVVV", .has_election = true},
        {.name = "repair-four", .roles = "VVVVL"},
        {.name = "repair-five-mixed", .roles = "VVVVV", .releases = "1111e"},
    };
  }
  return {
      {.name = "repair-two", .roles = "VVL", .max_changes = 2, .has_election = true},
      {.name = "repair-three", .roles = "VVVL", .has_election = true},
      {.name = "repair-three-voters", .roles = "VVV", .max_changes = 2, .has_election = true},
      {.name = "repair-three-etcd", .roles = "VVVL", .releases = "11e1"},
      {.name = "repair-promoted", .roles = "LVVV"},
      {.name = "repair-stale", .roles = "VVL", .has_stale_member = true},
      {.name = "repair-five", .roles = "VVVVV", .max_changes = 0, .has_election = true},
  };
}

}  // namespace kvorum::explorer
