#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "archive/target/target.h"
#include "restore/ports.h"
#include "sim/history.h"

namespace kvorum::sim {

/// Where the members of a cluster keep their archive: it outlives them all, and is out of reach at times.
class Vault {
 public:
  static constexpr const char* kPlace = "s3://vault";

  enum class Fate : uint8_t {
    kStored,
    kDropped,       ///< though the writer is told that it is stored
    kGarbled,       ///< likewise
    kStoredUnsaid,  ///< the writer is told that it has failed
    kRefused,
  };

  void SetReachable(bool reachable) { reachable_ = reachable; }
  /// Decides what becomes of each write; null: all are stored.
  void SetFate(std::function<Fate()> fate) { fate_ = std::move(fate); }
  /// As a process sees it.
  std::unique_ptr<archive::Target> NewTarget();
  /// For a restore from here.
  restore::Ports PortsWith(Env& env, const Clock& clock, restore::DatabaseMaker& databases);
  std::map<std::string, std::string>& objects() { return objects_; }

  /// Whether those who alone had some entries may have left for good before the archive could be reached.
  enum class Losses : uint8_t { kNone, kMembersLeft };
  /// What is wrong with the archive of one history in the end: a gap without such a loss, a fork, or an entry
  /// that no member applied.
  Violations Check(const History& history, Losses losses);
  /// The last log entry that it reaches.
  uint64_t End();

 private:
  class View;

  std::map<std::string, std::string> objects_;
  bool reachable_ = true;
  std::function<Fate()> fate_;
};

}  // namespace kvorum::sim
