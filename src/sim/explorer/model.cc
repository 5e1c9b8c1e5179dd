#include "sim/explorer/model.h"

#include <algorithm>

#include "fmt/format.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/bootstrap/rivals.h"

namespace kvorum::explorer {

using member::Greeting;
using recovery::IdentityRecord;

const cluster::Member* Entry::Find(MemberId member) const {
  const auto found = std::ranges::find(members, member, &cluster::Member::id);
  return found == members.end() ? nullptr : &*found;
}

bool Entry::IsOnlyVoter(MemberId member) const {
  return Find(member) != nullptr && Find(member)->votes() && majority() == 1;
}

size_t Entry::majority() const {
  return static_cast<size_t>(std::ranges::count_if(members, &cluster::Member::votes)) / 2 + 1;
}

Model::Model(Scenario scenario) : scenario_(std::move(scenario)), entries_(2) {
  Machine empty;
  Set(empty, IdentityRecord());
  for (size_t i = 0; i < size(); ++i) flags_.push_back(ConstantFlagsOf(i));
}

World Model::First() {
  World world;
  for (size_t i = 0; i < size(); ++i) {
    Machine& machine = world.machines[i];
    machine.is_off = scenario_.machines[i].kind == MachineSpec::Kind::kSpare ? 1 : 0;
    if (scenario_.machines[i].kind != MachineSpec::Kind::kLeftOver) continue;
    const IdentityRecord record{.stage = IdentityRecord::Stage::kMember,
                                .id = MemberId(0xf1),
                                .cluster = ClusterId(0xf0),
                                .peer_urls = {UrlOf(static_cast<int>(i) + 1)}};
    Set(machine, record);
    machine.disk.log =
        Bootstrap(record.cluster,
                  {{.id = record.id, .peer_urls = record.peer_urls, .role = cluster::Role::kLearner},
                   {.id = MemberId(0xf2), .peer_urls = {UrlOf(1)}}},
                  i);
  }
  return world;
}

void Model::Set(Machine& machine, IdentityRecord record) {
  // Fields that no longer matter would only multiply the states.
  if (record.stage >= IdentityRecord::Stage::kMember) {
    record.proposal = {};
    record.initial_members.clear();
  }
  if (!records_.empty() && record == RecordOf(machine)) return;
  const auto [found, is_new] =
      record_numbers_.try_emplace(bootstrap::EncodeIdentity(record), records_.size());
  if (is_new) records_.push_back(std::move(record));
  machine.disk.record = found->second;
}

LogId Model::Append(LogId log, const std::string& description, absl::FunctionRef<void(Entry&)> change) {
  const auto [found, is_new] = entry_numbers_.try_emplace({log, description}, entries_.size());
  if (is_new) {
    Entry& entry = entries_.emplace_back(entries_[log]);
    entry.before = log;
    ++entry.index;
    change(entry);
  }
  return found->second;
}

LogId Model::Bootstrap(ClusterId cluster, const std::vector<cluster::Member>& voters, size_t machine) {
  const bool restores = !scenario_.machines[machine].restores.empty();
  return Append(kEmptyLog, fmt::format("{} {}", cluster.value(), restores), [&](Entry& entry) {
    entry.cluster = cluster;
    entry.history = {.value = 1};
    entry.members = voters;
    entry.has_backup = restores;
    entry.is_ours = IsOurs(machine);
  });
}

bool Model::Contains(LogId log, LogId part) const {
  while (entries_[log].index > entries_[part].index) log = entries_[log].before;
  return part <= kEmptyLog || log == part;
}

void Model::Observe(Machine& machine, LogId log) const {
  if (log > kEmptyLog && entries_[log].is_ours && Contains(log, machine.disk.observed))
    machine.disk.observed = log;
}

void Model::Replicate(Machine& machine, LogId log) {
  machine.disk.log = log;
  Observe(machine, log);
  const auto [found, is_new] = replicated_.try_emplace({machine.disk.record, log});
  if (!is_new) {
    machine.disk.record = found->second;
    return;
  }
  IdentityRecord record = RecordOf(machine);
  record.history = identity::Adopt(record.history, entries_[log].history);
  recovery::Peers& peers = record.peers.emplace();
  for (const cluster::Member& member : entries_[log].members) {
    if (member.id != record.id) peers.others[member.id] = {.urls = member.peer_urls, .votes = member.votes()};
  }
  if (record.repair.stage == recovery::Repair::Stage::kResyncing &&
      entries_[log].id() >= record.repair.min_log_end)
    record.repair.stage = recovery::Repair::Stage::kDone;
  Set(machine, record);
  found->second = machine.disk.record;
}

std::string Model::UrlOf(int machine) {
  return machine == kAny ? "http://any" : fmt::format("http://m{}", machine);
}

bootstrap::LocalState Model::LocalStateOf(const Machine& machine) const {
  const IdentityRecord& record = RecordOf(machine);
  return {.record = record,
          .has_log = machine.disk.log != kNoLog,
          .has_database = record.peers.has_value(),
          .has_served = record.peers.has_value(),
          .read_log = [&entry = entries_[machine.disk.log], id = record.id] {
            return recovery::LogEnd{
                .index = entry.id().index,
                .is_only_voter = entry.IsOnlyVoter(id),
                .is_in_every_quorum =
                    entry.Find(id) != nullptr &&
                    !bootstrap::IsQuorum(entry.members, [id](MemberId other) { return other != id; })};
          }};
}

bootstrap::Flags Model::FlagsOf(size_t i, const Machine& machine) const {
  bootstrap::Flags flags = flags_[i];
  flags.force_new_cluster = machine.forces != 0;
  flags.unused_id = MemberId(16 * (i + 1) + machine.ids);
  flags.self.incarnation = 16 * (i + 1) + machine.incarnation;
  return flags;
}

bootstrap::Flags Model::ConstantFlagsOf(size_t i) const {
  const MachineSpec& spec = scenario_.machines[i];
  const int number = static_cast<int>(i) + 1;
  bootstrap::Flags flags{.uses_join = true};
  flags.self.name = fmt::format("m{}", number);
  flags.self.profile.peer_urls = {UrlOf(spec.advertises == 0 ? number : spec.advertises)};
  flags.self.profile.voters = 3;
  flags.self.terms = {.token = spec.token, .restore_place = spec.restores};
  for (const int other : spec.list) flags.list.fixed.push_back(UrlOf(other));
  flags.list.machines = flags.list.fixed;
  if (spec.list.front() != kAny) return flags;
  flags.list.shared = {UrlOf(kAny)};
  flags.list.machines.clear();
  for (size_t other = 1; other <= size(); ++other)
    flags.list.machines.push_back(UrlOf(static_cast<int>(other)));
  return flags;
}

Greeting Model::GreetingOf(size_t i, const Machine& machine, MemberId leader, MemberId caller) const {
  Greeting own = bootstrap::GreetingOf(LocalStateOf(machine), FlagsOf(i, machine), {});
  if (machine.runs == 0) return own;
  const Entry& entry = entries_[machine.disk.log];
  own.stage = Greeting::Stage::kRunning;
  own.members = entry.members;
  own.applied_index = entry.id().index;
  own.leader = leader;
  if (entry.Find(caller) != nullptr) own.standing = Greeting::Standing::kMember;
  if (const auto found = entry.removed.find(caller); found != entry.removed.end())
    own.standing = found->second;
  return own;
}

MemberId Model::LeaderKnownTo(const World& world, size_t i) const {
  const Machine& machine = world.machines[i];
  if (machine.runs == 0) return {};
  if (machine.leads != 0) return RecordOf(machine).id;
  for (const Machine& other : world.machines) {
    if (other.leads != 0 && other.disk.log == machine.disk.log) return RecordOf(other).id;
  }
  return {};
}

}  // namespace kvorum::explorer
