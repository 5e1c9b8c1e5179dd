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
#include "operations/bootstrap/plan.h"
#include "sim/explorer/scenarios.h"

namespace kvorum::explorer {

inline constexpr size_t kMaxMachines = 4;

/// Identifies a log by the last entry. All entries are committed, because the simulator tests Raft.
using LogId = uint32_t;
inline constexpr LogId kNoLog = 0;
inline constexpr LogId kEmptyLog = 1;

struct Entry {
  LogId before = kNoLog;
  uint64_t index = 0;  ///< also the term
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

/// Disk, Machine and World have no padding, because they are compared and hashed as bytes.
struct Disk {
  uint32_t record = 0;
  LogId log = kNoLog;
  LogId observed = kNoLog;       ///< for the checks: the newest log that the machine has had or learned of
  uint32_t keeps_old_files = 0;  ///< were set aside after a forced start; no operator removes them
};

/// Values of Machine::forces.
inline constexpr uint8_t kForcesOnce = 1;
inline constexpr uint8_t kHasSpentFlag = 2;  ///< see bootstrap::ForceFlag

struct Machine {
  Disk disk;
  uint8_t runs = 0;
  uint8_t leads = 0;
  uint8_t forces = 0;  ///< has --force-new-cluster
  uint8_t is_off = 0;
  uint8_t incarnation = 0;
  uint8_t ids = 0;  ///< the number of member IDs drawn
  uint8_t was_wiped = 0;
  uint8_t has_served_beside = 0;  ///< a forced history; see maintenance::ConflictReporter
};

struct World {
  std::array<Machine, kMaxMachines> machines{};
  Machine late{};  ///< the sender's state at the time of the delayed response
  Disk image{};
  LogId acknowledged = kNoLog;
  // Machine numbers, from 1.
  uint8_t late_from = 0;
  uint8_t late_to = 0;
  uint8_t image_of = 0;
  uint8_t faults = 0;
  uint8_t has_written = 0;
  uint8_t has_copy = 0;  ///< a disk was copied, and the copy looks like the original
  uint8_t is_over = 0;   ///< an undetectable violation has happened
  uint8_t unused = 0;

  std::string_view bytes() const { return {reinterpret_cast<const char*>(this), sizeof *this}; }
  bool operator==(const World& other) const { return bytes() == other.bytes(); }
  template <typename H>
  friend H AbslHashValue(H hash, const World& world) {
    return H::combine_contiguous(std::move(hash), world.bytes().data(), sizeof world);
  }
};
static_assert(std::has_unique_object_representations_v<World>);

/// A transition to `world`. `violation` is empty unless the transition breaks a safety property.
struct Step {
  const World& world;
  absl::FunctionRef<std::string()> describe;
  std::string_view violation{};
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
  /// The same `description` after the same log gives the same LogId.
  LogId Append(LogId log, const std::string& description, absl::FunctionRef<void(Entry&)> change);
  LogId Bootstrap(ClusterId cluster, const std::vector<cluster::Member>& voters, size_t machine);
  bool Contains(LogId log, LogId part) const;
  /// Gives `log` to a running member, and updates the identity record accordingly.
  void Replicate(Machine& machine, LogId log);
  void Observe(Machine& machine, LogId log) const;

  static std::string UrlOf(int machine);
  bootstrap::LocalState LocalStateOf(const Machine& machine) const;
  bootstrap::Flags FlagsOf(size_t i, const Machine& machine) const;
  /// For a running machine, models `maintenance::JoinHandshakes`.
  member::Greeting GreetingOf(size_t i, const Machine& machine, MemberId leader, MemberId caller) const;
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
