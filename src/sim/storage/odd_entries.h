#pragma once

#include <cstdint>
#include <string>

#include "base/random.h"

namespace kvorum::sim {

/// Data of log entries as nobody who works well writes them, and requests of every kind with arbitrary
/// content: what members have to bear all the same, each alike.
class OddEntries {
 public:
  /// Borrowed.
  explicit OddEntries(Random* random) : random_(*random) {}

  /// A request of any kind, well-formed, of names and keys that come again.
  std::string Request();
  /// The same with bytes changed, cut off or put in; or noise.
  std::string Broken();
  /// One of either that changes no key, lease or alarm, nor who is a member, and that a member of this
  /// release can go on after: at most users and roles.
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
