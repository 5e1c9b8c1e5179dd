#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace kvorum::explorer {

/// Each takes one of a scenario's faults. Lost messages, one-way links and restarts of members take none.
enum Fault : uint16_t {
  kCrash = 1,  ///< of an empty machine, which comes back with another incarnation
  kLate = 2,   ///< an answer is held up until its receiver decides next
  kWipe = 4,
  kLoseLog = 8,
  kDamage = 16,  ///< of the log
  kSetBack = 32,
  kClone = 64,  ///< of the data directory, to the spare machine
  kForce = 128,
  kRemove = 256,  ///< by a person
};

struct MachineSpec {
  enum class Kind : uint8_t {
    kOurs,
    kSpare,      ///< off until it gets a clone
    kNeighbour,  ///< it may have a cluster of its own
    kLeftOver,   ///< a replica of a cluster that was given up
  };
  std::vector<int> list;  ///< its --join, as numbers of machines from 1; kAny is a name that gives them all
  Kind kind = Kind::kOurs;
  std::string token{};
  std::string restores{};
  bool keeps_token = true;  ///< of its cluster, as one that has joined with release 0.2 does not
  int advertises = 0;       ///< the address of this machine, if not its own
};
inline constexpr int kAny = 0;

struct Scenario {
  enum class Begins : uint8_t { kEmpty, kWithArchive, kFounded };
  std::string name;
  std::vector<MachineSpec> machines;
  uint16_t faults = 0;
  uint8_t most_faults = 0;
  Begins begins = Begins::kEmpty;
};

/// The usual ones take seconds, and the `deeper` ones minutes.
std::vector<Scenario> Scenarios(bool deeper);

}  // namespace kvorum::explorer
