#include "sim/explorer/cluster_steps.h"

#include <algorithm>
#include <set>

#include "fmt/format.h"
#include "node/recovery/claims.h"
#include "node/recovery/forced_start.h"

namespace kvorum::explorer {
namespace {

using member::Greeting;
using recovery::IdentityRecord;

/// Whether machine `i` would vote for and follow a candidate with this log.
bool Supports(const Model& model, const World& world, size_t i, LogId log, MemberId candidate) {
  const Machine& machine = world.machines[i];
  const IdentityRecord& record = model.RecordOf(machine);
  const Entry& own = model[machine.disk.log];
  const cluster::Member* const entry = model[log].Find(record.id);
  const raft::EntryId min_log_end =
      record.repair.is_under_way() ? record.repair.min_log_end : raft::EntryId();
  return machine.runs != 0 && record.cluster == model[log].cluster &&
         identity::Match(record.history, model[log].history) && entry != nullptr && entry->votes() &&
         !own.removed.contains(candidate) && model[log].id() >= std::max(own.id(), min_log_end);
}

/// Sets of machines, as bits.
std::vector<unsigned> MajoritiesOf(const Model& model, const World& world, size_t leader) {
  const LogId log = world.machines[leader].disk.log;
  const MemberId id = model.RecordOf(world.machines[leader]).id;
  std::vector<unsigned> majorities;
  if (!Supports(model, world, leader, log, id)) return majorities;
  for (unsigned set = (1U << model.size()) - 1; set > 0; --set) {
    std::set<MemberId> ids;
    bool is_good = (set >> leader & 1U) != 0;
    for (size_t i = 0; is_good && i < model.size(); ++i) {
      if ((set >> i & 1U) != 0)
        is_good =
            Supports(model, world, i, log, id) && ids.insert(model.RecordOf(world.machines[i]).id).second;
    }
    // A larger set is equivalent to a minimal one followed by a catch-up step.
    if (is_good && ids.size() == model[log].majority()) majorities.push_back(set);
  }
  return majorities;
}

/// Checks the safety properties of a cluster that serves with `log`. Sets `is_over` for an undetectable
/// violation.
std::string_view CheckSafety(const Model& model, World& world, unsigned majority, LogId log) {
  const auto is_lost = [&](LogId part) {
    const bool is_other_history =
        model[part].cluster == model[log].cluster && model[log].history != model[part].history;
    const bool has_served = model[part].cluster == model[world.acknowledged].cluster;
    return has_served && !is_other_history && !model.Contains(log, part);
  };
  bool are_all_wiped = !model.has_archive();
  for (size_t i = 0; i < model.size(); ++i) {
    if (!model.IsOurs(i)) continue;
    if (!model[log].is_ours && model[log].Find(model.RecordOf(world.machines[i]).id) != nullptr)
      return "a machine is in its neighbour's cluster";
    if (const identity::HistoryId& own = model.RecordOf(world.machines[i]).history;
        (majority >> i & 1U) != 0 && own.is_committed() && own != model[log].history)
      return "a member votes in another history";
    const MachineSpec& spec = model.scenario().machines[i];
    if (model[log].is_ours && !spec.restores.empty() && !model[log].has_backup)
      return "the cluster has begun without the backup";
    if (model[log].is_ours && (majority >> i & 1U) != 0 && is_lost(world.machines[i].disk.observed))
      return "a second cluster, or one that has lost writes, although one of its voters had heard of them";
    for (const int named : spec.list)
      are_all_wiped =
          are_all_wiped && named != kAny && world.machines[static_cast<size_t>(named - 1)].was_wiped != 0;
  }
  if (!model[log].is_ours) return {};
  std::set<std::vector<std::string>> addresses;
  for (const cluster::Member& member : model[log].members) {
    if (!addresses.insert(member.peer_urls).second) return "two members have one address";
  }
  if (is_lost(world.acknowledged)) {
    if (!are_all_wiped && world.has_copy == 0) return "a second cluster, or one that has lost writes";
    world.is_over = 1;
  }
  world.acknowledged = log;
  return {};
}

/// `leader` is elected, and commits up to `log`.
void Commit(Model& model, const World& world, size_t leader, LogId log, const std::string& description,
            Visit visit) {
  for (const unsigned majority : MajoritiesOf(model, world, leader)) {
    World next = world;
    const std::string_view violation = CheckSafety(model, next, majority, log);
    for (size_t i = 0; i < model.size(); ++i) {
      if ((majority >> i & 1U) == 0) continue;
      model.Replicate(next.machines[i], log);
      next.machines[i].leads = i == leader ? 1 : 0;
    }
    const auto describe = [&] {
      std::string voters;
      for (size_t i = 0; i < model.size(); ++i)
        voters += (majority >> i & 1U) != 0 ? fmt::format(" m{}", i + 1) : "";
      return fmt::format("m{} {} cluster {:x}, with the votes of{}", leader + 1, description,
                         model[log].cluster.value(), voters);
    };
    visit({.world = next, .describe = describe, .violation = violation});
  }
}

void Change(Model& model, const World& world, size_t leader, const std::string& description,
            absl::FunctionRef<void(Entry&)> change, Visit visit) {
  Commit(model, world, leader, model.Append(world.machines[leader].disk.log, description, change),
         description, visit);
}

void Lead(Model& model, const World& world, size_t leader, size_t i, Visit visit) {
  const LogId log = world.machines[leader].disk.log;
  const Machine& machine = world.machines[i];
  const IdentityRecord& record = model.RecordOf(machine);
  const cluster::Member* const known = model[log].Find(record.id);
  if (record.cluster != model[log].cluster || !identity::Match(record.history, model[log].history) ||
      model[log].removed.contains(record.id))
    return;
  if (known == nullptr && record.stage == IdentityRecord::Stage::kEmpty) {
    const cluster::Member learner = model.GreetingOf(i, machine, {}, {}).AsMember(cluster::Role::kLearner);
    const MemberId own = model.RecordOf(world.machines[leader]).id;
    const auto admit = [&](Entry& entry) {
      // A leader has published itself before it admits anybody.
      for (cluster::Member& member : entry.members) {
        if (member.id == own) member.client_urls = member.peer_urls;
      }
      std::erase_if(entry.members, [&](const cluster::Member& old) {
        if (old.peer_urls == learner.peer_urls) entry.removed[old.id] = Greeting::Standing::kReplaced;
        return old.peer_urls == learner.peer_urls;
      });
      entry.members.push_back(learner);
    };
    return Change(model, world, leader,
                  fmt::format("as {:x} admits m{} as {:x} to", own.value(), i + 1, record.id.value()), admit,
                  visit);
  }
  if (known == nullptr || machine.runs == 0 || !model.Contains(log, machine.disk.log)) return;
  if (machine.disk.log != log || machine.leads != 0) {
    World next = world;
    model.Replicate(next.machines[i], log);
    next.machines[i].leads = 0;
    if (machine.disk.log != log || leader < i)
      visit({.world = next, .describe = [&] { return fmt::format("m{} follows m{}", i + 1, leader + 1); }});
  } else if (!known->votes() && std::ranges::count_if(model[log].members, &cluster::Member::votes) < 3) {
    const auto promote = [&record](Entry& entry) {
      cluster::Member& member = *std::ranges::find(entry.members, record.id, &cluster::Member::id);
      member.role = cluster::Role::kVoter;
      member.client_urls = member.peer_urls;
    };
    Change(model, world, leader, fmt::format("promotes {:x} in", record.id.value()), promote, visit);
  }
}

void Stop(Machine& machine) { machine.runs = machine.leads = machine.has_served_beside = 0; }

/// Models how maintenance::ConflictReporter handles the report of a forced member. A majority elects a leader
/// in time, unless `is_disturbed`.
void MeetForced(Model& model, const World& world, size_t i, size_t other, bool is_disturbed, Visit visit) {
  const Machine& machine = world.machines[i];
  const IdentityRecord& forced = model.RecordOf(world.machines[other]);
  if (world.machines[other].runs == 0 || machine.has_served_beside != 0 ||
      !recovery::IsForcedFrom(model.RecordOf(machine).history, forced.history, forced.ancestors))
    return;
  const cluster::Member* const fellow = model[machine.disk.log].Find(forced.id);
  const std::string url = Model::UrlOf(static_cast<int>(other) + 1);
  const auto is_there = [&](const cluster::Member& old) {
    return (fellow == nullptr || old.id == fellow->id) && std::ranges::contains(old.peer_urls, url);
  };
  if (std::ranges::none_of(model[machine.disk.log].members, is_there)) return;
  World next = world;
  IdentityRecord record = model.RecordOf(machine);
  const bool serves = record.HasServedBeside(forced.history.value) || Serves(model, world, i);
  if (serves) {
    next.machines[i].has_served_beside = 1;
    record.ServeBeside(forced.history.value);
    model.Set(next.machines[i], record);
  } else {
    if (model.LeaderKnownTo(world, i) != MemberId(0) || !(is_disturbed || LacksMajority(model, world, i)))
      return;
    record.YieldToForced(forced.id, url);
    model.Set(next.machines[i], record);
    Stop(next.machines[i]);
  }
  visit({.world = next, .describe = [&] {
           return fmt::format("m{} {} the forced member m{}", i + 1, serves ? "serves beside" : "yields to",
                              other + 1);
         }});
}

/// Models how maintenance::JoinHandshakes handles a response.
void Handshake(Model& model, const World& world, size_t i, size_t other, Visit visit) {
  const Machine& machine = world.machines[i];
  const Machine& answers = world.machines[other];
  IdentityRecord record = model.RecordOf(machine);
  const Entry& theirs = model[answers.disk.log];
  const IdentityRecord& of_other = model.RecordOf(answers);
  // Most handshakes change nothing.
  if (of_other.cluster != record.cluster || (of_other.id != record.id && theirs.Find(record.id) != nullptr))
    return;
  const Greeting own = model.GreetingOf(i, machine, {}, {});
  const Greeting answer = model.GreetingOf(other, answers, {}, own.id);
  World next = world;
  const MemberId leader = model.LeaderKnownTo(world, i);
  const cluster::Member* const self = model[machine.disk.log].Find(record.id);
  const recovery::Position position{.is_in_quorum = leader != MemberId(0) && self != nullptr && self->votes(),
                                    .is_backed_by_leader = leader == of_other.id && leader != record.id};
  if (own.StandingWith(answer) >= Greeting::Standing::kReplaced &&
      recovery::JudgeClaim(recovery::Claim::kRemoved, position) == recovery::Reaction::kLeave) {
    record.stage = IdentityRecord::Stage::kRemoved;
    model.Set(next.machines[i], record);
  }
  if (record.stage == IdentityRecord::Stage::kRemoved || own.IsDisplacedBy(answer)) Stop(next.machines[i]);
  const bool is_foreign =
      record.history.is_committed() && of_other.history.is_committed() && record.history != of_other.history;
  visit({.world = next,
         .describe =
             [&] {
               return fmt::format("m{} greets m{}{}", i + 1, other + 1,
                                  next.machines[i].runs != 0 ? "" : ", and stops");
             },
         .violation =
             is_foreign && next.machines[i].runs == 0 ? "a member of another history stops a member" : ""});
}

void ForEachFault(Model& model, const World& world, size_t i, Visit visit) {
  const Machine& machine = world.machines[i];
  const IdentityRecord& record = model.RecordOf(machine);
  const auto inject = [&](Fault fault, bool applies, const char* description,
                          absl::FunctionRef<void(World&, Machine&)> change) {
    if ((model.scenario().faults & fault) == 0 || !applies) return;
    World next = world;
    ++next.faults;
    change(next, next.machines[i]);
    visit({.world = next, .describe = [&] { return fmt::format(fmt::runtime(description), i + 1); }});
  };
  const bool is_down = machine.runs == 0 && world.late_to != i + 1;
  const bool has_log = machine.disk.log > kEmptyLog;
  const bool has_id = record.id != MemberId(0);
  inject(kCrash, is_down && has_id && record.stage == IdentityRecord::Stage::kEmpty, "m{} crashes",
         [](World&, Machine& target) { ++target.incarnation; });
  inject(kWipe, is_down && has_id, "m{} is emptied", [](World&, Machine& target) {
    target.disk = {};
    target.forces = 0;
    target.was_wiped = 1;
    ++target.incarnation;
  });
  inject(kLoseLog, is_down && has_log, "m{} loses its log",
         [](World&, Machine& target) { target.disk.log = kNoLog; });
  inject(kCorruptLog, is_down && has_log, "the log of m{} is damaged", [&](World&, Machine& target) {
    IdentityRecord corrupt = record;
    corrupt.repair.stage = recovery::Repair::Stage::kDetected;
    model.Set(target, corrupt);
    target.disk.log = kEmptyLog;
  });
  inject(kForce, is_down && has_log && machine.forces == 0, "m{} is given --force-new-cluster",
         [](World&, Machine& target) { target.forces = kForcesOnce; });
  inject(kLeftoverForce, is_down && has_log && machine.forces == 0, "m{} has a leftover --force-new-cluster",
         [](World&, Machine& target) { target.forces = kHasSpentFlag; });
  inject(kRollBack, world.image_of == 0 && has_id, "an image is taken of m{}",
         [i](World& next, Machine& target) {
           next.image = target.disk;
           next.image_of = static_cast<uint8_t>(i + 1);
         });
  inject(kClone, has_id && world.machines.back().is_off != 0, "m4 gets the files of m{}",
         [](World& next, Machine& target) {
           next.machines.back().is_off = 0;
           next.machines.back().disk = target.disk;
           next.has_copy = 1;
         });
  for (size_t other = 0; other < model.size(); ++other) {
    inject(kLate, other != i && world.late_to == 0 && has_id && world.machines[other].runs == 0,
           "an answer of m{} is held up", [&](World& next, Machine& target) {
             next.late = target;
             next.late_from = static_cast<uint8_t>(i + 1);
             next.late_to = static_cast<uint8_t>(other + 1);
           });
  }
  if ((model.scenario().faults & kRemove) == 0 || machine.leads == 0) return;
  World faulty = world;
  ++faulty.faults;
  for (const cluster::Member& member : model[machine.disk.log].members) {
    const auto remove = [&member](Entry& entry) {
      std::erase(entry.members, member);
      entry.removed[member.id] = Greeting::Standing::kRemoved;
    };
    if (member.id != record.id)
      Change(model, faulty, i, fmt::format("removes {:x} from", member.id.value()), remove, visit);
  }
}

}  // namespace

void ForEachClusterStep(Model& model, const World& world, Visit visit) {
  for (size_t i = 0; i < model.size(); ++i) {
    for (size_t other = 0; other < model.size() && world.machines[i].runs != 0; ++other) {
      if (other != i) Handshake(model, world, i, other, visit);
      if (other != i) MeetForced(model, world, i, other, /*is_disturbed=*/false, visit);
      if (other != i && world.machines[i].leads != 0) Lead(model, world, i, other, visit);
    }
  }
  for (size_t i = 0; i < model.size(); ++i) {
    if (world.machines[i].leads == 0) Commit(model, world, i, world.machines[i].disk.log, "leads", visit);
  }
}

void ForEachDisturbance(Model& model, const World& world, Visit visit) {
  for (size_t i = 0; i < model.size(); ++i) {
    const Machine& machine = world.machines[i];
    if (machine.is_off != 0) continue;
    World next = world;
    if (machine.leads != 0 && model.IsOurs(i) && std::exchange(next.has_written, 1) == 0) {
      const auto publish = [](Entry& entry) {
        for (cluster::Member& member : entry.members) {
          if (member.votes()) member.client_urls = member.peer_urls;
        }
      };
      Change(model, next, i, "acknowledges a write in", publish, visit);
    }
    next = world;
    Stop(next.machines[i]);
    if (machine.runs != 0)
      visit({.world = next, .describe = [i] { return fmt::format("m{} stops", i + 1); }});
    for (size_t other = 0; other < model.size() && machine.runs != 0; ++other)
      MeetForced(model, world, i, other, /*is_disturbed=*/true, visit);
    if (world.image_of == i + 1 && machine.runs == 0) {
      next.machines[i].disk = std::exchange(next.image, {});
      ++next.machines[i].incarnation;
      next.image_of = 0;
      next.has_copy = 1;
      visit({.world = next, .describe = [i] { return fmt::format("m{} is set back to its image", i + 1); }});
    }
    if (world.faults < model.scenario().max_faults && model.IsOurs(i)) ForEachFault(model, world, i, visit);
  }
}

bool Serves(const Model& model, const World& world, size_t i) {
  const Machine& machine = world.machines[i];
  for (size_t leader = 0; leader < model.size(); ++leader) {
    if (machine.runs != 0 && world.machines[leader].leads != 0 &&
        world.machines[leader].disk.log == machine.disk.log && !MajoritiesOf(model, world, leader).empty())
      return true;
  }
  return false;
}

bool LacksMajority(const Model& model, const World& world, size_t i) {
  const Entry* newest = &model[world.machines[i].disk.log];
  const ClusterId cluster = model.RecordOf(world.machines[i]).cluster;
  const identity::HistoryId& history = model.RecordOf(world.machines[i]).history;
  for (const Machine& other : world.machines) {
    const Entry& entry = model[other.disk.log];
    if (other.runs != 0 && entry.cluster == cluster && identity::Match(entry.history, history) &&
        entry.index > newest->index)
      newest = &entry;
  }
  // If every copy of a committed entry is gone, a resyncing member must not vote. That is a quorum loss.
  const auto has_lost_source = [&](const recovery::Repair& repair) {
    return repair.is_under_way() && repair.min_log_end <= model[world.acknowledged].id() &&
           std::ranges::all_of(world.machines, [&](const Machine& source) {
             return model[source.disk.log].id() < repair.min_log_end;
           });
  };
  const auto runs = [&](const cluster::Member& member) {
    return member.votes() && std::ranges::any_of(world.machines, [&](const Machine& machine) {
             return machine.runs != 0 && model.RecordOf(machine).id == member.id &&
                    !has_lost_source(model.RecordOf(machine).repair) &&
                    identity::Match(model.RecordOf(machine).history, newest->history);
           });
  };
  return world.machines[i].runs != 0 &&
         static_cast<size_t>(std::ranges::count_if(newest->members, runs)) < newest->majority();
}

}  // namespace kvorum::explorer
