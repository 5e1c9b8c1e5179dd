#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kvorum::explorer {

/// Each counts towards Scenario::max_faults. Lost messages, one-way links and restarts of members are free.
enum Fault : uint16_t {
  kCrash = 1,  ///< of an empty machine, which comes back with another incarnation
  kLate = 2,   ///< a response is delayed until the receiver's next decision
  kWipe = 4,
  kLoseLog = 8,
  kCorruptLog = 16,  ///< of the log
  kRollBack = 32,
  kClone = 64,  ///< of the data directory, to the spare machine
  kForce = 128,
  kRemove = 256,         ///< by an operator
  kLeftoverForce = 512,  ///< an earlier start has spent the flag
};

struct MachineSpec {
  enum class Kind : uint8_t {
    kOurs,
    kSpare,      ///< off until a data directory is cloned here
    kNeighbour,  ///< may belong to another cluster
    kLeftOver,   ///< a replica of an abandoned cluster
  };
  std::vector<int> list;  ///< --join, as machine numbers from 1; kAny is a name that resolves to all
  Kind kind = Kind::kOurs;
  std::string token{};
  std::string restores{};
  bool keeps_token = true;  ///< false models a member that joined with release 0.2
  int advertises = 0;       ///< the machine whose address is advertised; 0 for this machine
};
inline constexpr int kAny = 0;

struct Scenario {
  enum class Begins : uint8_t { kEmpty, kWithArchive, kBootstrapped };
  std::string name;
  std::vector<MachineSpec> machines;
  uint16_t faults = 0;
  uint8_t max_faults = 0;
  Begins begins = Begins::kEmpty;
};

/// The default scenarios take seconds, and the `deeper` ones about half an hour together.
std::vector<Scenario> Scenarios(bool deeper);

/// A running cluster changes its voters and takes one write. At any point, m1 loses its WAL.
struct RepairScenario {
  std::string name;
  std::string roles;       ///< for each machine: V for a voter, L for a learner
  std::string releases{};  ///< for each machine: 1 for Kvorum, e for etcd; 1 by default
  uint8_t max_changes = 1;
  bool has_election = false;
  bool has_stale_member = false;  ///< m2 is also rolled back, but m1 keeps its identity file
};
std::vector<RepairScenario> RepairScenarios(bool deeper);

}  // namespace kvorum::explorer
