#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "bootstrap/plan.h"
#include "sim/explorer/scenarios.h"

namespace kvorum::explorer {

inline constexpr size_t kMostMachines = 4;

/// A log, named by its last entry. All entries are committed: Raft is the simulator's matter.
using LogId = uint32_t;
inline constexpr LogId kNoLog = 0;
inline constexpr LogId kEmptyLog = 1;

struct Entry {
  LogId before = kNoLog;
  uint64_t index = 0;  ///< also its term
  ClusterId cluster{};
  std::vector<cluster::Member> members{};
  std::map<MemberId, member::Greeting::Standing> removed{};
  identity::HistoryId history{};
  bool has_backup = false;
  bool is_ours = true;

  raft::EntryId id() const { return {.term = raft::Term(index), .index = raft::Index(index)}; }
  const cluster::Member* Find(MemberId member) const;
  bool IsOnlyVoter(MemberId member) const;
  size_t majority() const;
};

/// Without padding, as is World: they are compared and hashed as bytes.
struct Disk {
  uint32_t record = 0;
  LogId log = kNoLog;
  LogId told = kNoLog;  ///< for the checks: the newest log that it has had, or a cluster that it has heard of
};

struct Machine {
  Disk disk;
  uint8_t runs = 0;
  uint8_t leads = 0;
  uint8_t forces = 0;  ///< it has the flag
  uint8_t is_off = 0;
  uint8_t incarnation = 0;
  uint8_t ids = 0;  ///< how many it has drawn
  uint8_t was_wiped = 0;
  uint8_t unused = 0;
};

struct World {
  std::array<Machine, kMostMachines> machines{};
  Machine late{};  ///< as the machine was when it gave the answer that is held up
  Disk image{};
  LogId acknowledged = kNoLog;
  // Machines, from 1.
  uint8_t late_from = 0;
  uint8_t late_to = 0;
  uint8_t image_of = 0;
  uint8_t faults = 0;
  uint8_t has_written = 0;
  uint8_t has_copy = 0;  ///< of a disk, which cannot be told from the original
  uint8_t is_over = 0;   ///< what cannot be detected has happened
  uint8_t unused = 0;

  std::string_view bytes() const { return {reinterpret_cast<const char*>(this), sizeof *this}; }
  bool operator==(const World& other) const { return bytes() == other.bytes(); }
  template <typename H>
  friend H AbslHashValue(H hash, const World& world) {
    return H::combine_contiguous(std::move(hash), world.bytes().data(), sizeof world);
  }
};
static_assert(std::has_unique_object_representations_v<World>);

/// Where a step leads. `tell` puts it into words, and `wrong` is empty unless it breaks a promise.
struct Step {
  const World& world;
  absl::FunctionRef<std::string()> tell;
  std::string_view wrong{};
};
using Visit = absl::FunctionRef<void(const Step&)>;

/// The machines of one scenario, and what their states stand for.
class Model {
 public:
  explicit Model(Scenario scenario);

  const Scenario& scenario() const { return scenario_; }
  size_t size() const { return scenario_.machines.size(); }
  bool has_archive() const { return scenario_.begins == Scenario::Begins::kWithArchive; }
  bool IsOurs(size_t machine) const { return scenario_.machines[machine].kind <= MachineSpec::Kind::kSpare; }
  World First();

  const recovery::IdentityRecord& RecordOf(const Machine& machine) const {
    return records_[machine.disk.record];
  }
  void Set(Machine& machine, recovery::IdentityRecord record);
  const Entry& operator[](LogId log) const { return entries_[log]; }
  /// Equal `what` behind the same log gives the same log.
  LogId Append(LogId log, const std::string& what, absl::FunctionRef<void(Entry&)> change);
  LogId Found(ClusterId cluster, const std::vector<cluster::Member>& voters, size_t machine);
  bool Contains(LogId log, LogId part) const;
  /// Gives a member that runs this log, and the record what follows from it.
  void Replicate(Machine& machine, LogId log);
  void Tell(Machine& machine, LogId log) const;

  static std::string UrlOf(int machine);
  bootstrap::LocalState LocalStateOf(const Machine& machine) const;
  bootstrap::Flags FlagsOf(size_t i, const Machine& machine) const;
  /// As `maintenance::Greeter` has it, if the machine runs.
  member::Greeting GreetingOf(size_t i, const Machine& machine, MemberId leader, MemberId asker) const;
  MemberId LeaderKnownTo(const World& world, size_t i) const;

 private:
  bootstrap::Flags ConstantFlagsOf(size_t i) const;

  const Scenario scenario_;
  std::vector<bootstrap::Flags> flags_;
  std::deque<recovery::IdentityRecord> records_;
  absl::flat_hash_map<std::string, uint32_t> record_numbers_;
  std::deque<Entry> entries_;
  absl::flat_hash_map<std::pair<LogId, std::string>, LogId> entry_numbers_;
  absl::flat_hash_map<std::pair<uint32_t, LogId>, uint32_t> replicated_;
};

}  // namespace kvorum::explorer
