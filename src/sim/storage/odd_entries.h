#pragma once

#include <cstdint>
#include <string>

#include "base/random.h"

namespace kvorum::sim {

/// Generates malformed entries and arbitrary requests, which all members must survive with equal results.
class OddEntries {
 public:
  /// Borrowed.
  explicit OddEntries(Random* random) : random_(*random) {}

  /// A well-formed request of any kind, using a small set of names and keys.
  std::string Request();
  /// A request that is mutated, truncated or extended, or random bytes.
  std::string Broken();
  /// Either of the above, but changing at most users and roles, and never stopping a member of this release.
  std::string Harmless();

 private:
  std::string Body(uint32_t kind);
  std::string Name();
  std::string Key();
  std::string Txn(int depth);
  std::string Put();
  std::string RangeOf();
  std::string Permission();

  Random& random_;
  uint64_t next_id_ = uint64_t{0xfeed} << 48;
};

}  // namespace kvorum::sim
