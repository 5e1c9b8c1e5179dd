#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "operations/archive/target/target.h"
#include "operations/restore/ports.h"
#include "sim/check/history.h"

namespace kvorum::sim {

/// A simulated archive bucket, which outlives the members and is sometimes unreachable.
class Vault {
 public:
  static constexpr const char* kPlace = "s3://vault";

  enum class Fate : uint8_t {
    kStored,
    kDropped,          ///< not stored, but reported as a success
    kCorrupted,        ///< corrupted, but reported as a success
    kStoredButFailed,  ///< stored, but reported as a failure
    kRefused,
  };

  void SetReachable(bool reachable) { reachable_ = reachable; }
  /// Chooses the outcome of each write. Null: all writes succeed.
  void SetFate(std::function<Fate()> fate) { fate_ = std::move(fate); }
  std::unique_ptr<archive::Target> NewTarget();
  /// The ports for a restore from this archive.
  restore::Ports PortsWith(Env& env, const Clock& clock, restore::DatabaseFactory& databases);
  std::map<std::string, std::string>& objects() { return objects_; }

  /// Whether the only members with some entries may have left while the archive was unreachable.
  enum class Losses : uint8_t { kNone, kMembersLeft };
  /// Checks the final archive for gaps that `losses` does not explain, forks, and entries that nobody
  /// applied.
  Violations Check(const History& history, Losses losses);
  /// The index of the last archived entry.
  uint64_t End();

 private:
  class View;

  std::map<std::string, std::string> objects_;
  bool reachable_ = true;
  std::function<Fate()> fate_;
};

}  // namespace kvorum::sim
