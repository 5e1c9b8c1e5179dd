#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "sim/explorer/scenarios.h"

namespace kvorum::explorer {

/// A state of Raft in which members store, commit and apply entries in separate steps. As in etcd, a member
/// counts majorities by the membership that it has applied. All logs are prefixes of the leader's log, and
/// positions are numbers of entries. There is no padding, because states are compared and hashed as bytes.
struct RaftState {
  static constexpr size_t kMaxMembers = 5;
  static constexpr size_t kMaxEntries = 3;

  enum class Kind : uint8_t { kWrite, kPromote, kDemote, kRemove };
  struct Entry {
    Kind kind = Kind::kWrite;
    uint8_t target = 0;
  };
  struct Member {
    uint8_t stored = 0;
    uint8_t applied = 0;
    uint8_t term = 0;  ///< an index into `leaders`
  };

  std::array<Entry, kMaxEntries> log{};
  std::array<Member, kMaxMembers> members{};
  std::array<uint8_t, 2> leaders{};
  uint8_t term = 0;
  uint8_t committed = 0;

  uint8_t leader() const { return leaders[term]; }
  uint8_t size() const { return members[leader()].stored; }
  /// The position of the last membership change among the first `count` entries; 0 if there is none.
  uint8_t LastChange(uint8_t count) const;

  std::string_view bytes() const { return {reinterpret_cast<const char*>(this), sizeof *this}; }
  bool operator==(const RaftState& other) const { return bytes() == other.bytes(); }
  template <typename H>
  friend H AbslHashValue(H hash, const RaftState& state) {
    return H::combine(std::move(hash), state.bytes());
  }
};
static_assert(std::has_unique_object_representations_v<RaftState>);

using MemberSet = std::bitset<RaftState::kMaxMembers>;

struct Membership {
  MemberSet members;
  MemberSet voters;

  bool IsQuorum(MemberSet set) const { return (set & voters).count() > voters.count() / 2; }
};

/// The states and steps of one RepairScenario, up to the loss of the WAL.
class RaftModel {
 public:
  using Visit = absl::FunctionRef<void(const RaftState& next, absl::FunctionRef<std::string()> describe)>;

  explicit RaftModel(const RepairScenario& scenario);

  size_t size() const { return size_; }
  /// One state for each voter as the leader.
  std::vector<RaftState> FirstStates() const;
  void ForEachStep(const RaftState& state, Visit visit) const;
  Membership MembershipAfter(const RaftState& state, uint8_t count) const;

 private:
  Membership AppliedBy(const RaftState& state, size_t i) const {
    return MembershipAfter(state, state.members[i].applied);
  }
  void Propose(const RaftState& state, Visit visit) const;
  void Replicate(const RaftState& state, Visit visit) const;
  void Elect(const RaftState& state, uint8_t candidate, Visit visit) const;

  const size_t size_;
  const uint8_t max_changes_;
  const bool has_election_;
  Membership first_;
};

/// For example "m1 m3".
std::string NamesOf(MemberSet set);

}  // namespace kvorum::explorer
