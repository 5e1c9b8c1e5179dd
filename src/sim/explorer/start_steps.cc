#include "sim/explorer/start_steps.h"

#include <algorithm>

#include "fmt/format.h"
#include "node/recovery/bounds.h"
#include "operations/bootstrap/force_flag.h"
#include "operations/bootstrap/rivals.h"

namespace kvorum::explorer {
namespace {

using member::Greeting;
using recovery::IdentityRecord;
using Action = bootstrap::Plan::Action;

/// The size limit of the cache of outcomes.
constexpr size_t kMaxCachedOutcomes = 1 << 20;
/// More than the faults of any scenario explain. A machine that can rejoin without end has no last state.
constexpr uint8_t kMaxIds = 6;

bool Has(unsigned bits, size_t i) { return (bits >> i & 1U) != 0; }

std::string Names(unsigned bits) {
  std::string names;
  for (size_t i = 0; i < kMaxMachines; ++i) {
    if (Has(bits, i)) names += fmt::format("{}m{}", names.empty() ? "" : " and ", i + 1);
  }
  return names.empty() ? "nobody" : names;
}

template <typename T>
void AppendBytes(std::string& key, const T& value) {
  key.append(reinterpret_cast<const char*>(&value), sizeof value);
}

bool IsLeavingForcedOut(const IdentityRecord& record) {
  return record.stage == IdentityRecord::Stage::kLeaving && record.is_forced_out;
}

/// The rule for forced starts, from the responses of one attempt. Empty if `plan` keeps the rule.
std::string_view CheckForcedOut(const IdentityRecord& before, const bootstrap::Heard& heard,
                                const bootstrap::Plan& plan) {
  const auto is_own = [&before](const Greeting& peer) {
    return peer.stage == Greeting::Stage::kRunning && peer.cluster == before.cluster &&
           peer.history == before.history;
  };
  const bool has_leader = std::ranges::any_of(
      heard.probed, [&](const Greeting& peer) { return is_own(peer) && peer.leader == peer.id; });
  if (has_leader && plan.record.is_forced_out && !before.is_forced_out)
    return "a member yields to a forced start although its own leader responds";
  const auto is_forced = [&before](const Greeting& peer) {
    // In the model, each forced start appends one byte to the history ID: the ID of the forced member.
    const bool was_forced_again = peer.stage == Greeting::Stage::kRunning && before.history.is_committed() &&
                                  peer.history.parent >> 8 == before.history.value &&
                                  peer.history.value == (peer.history.parent << 8 | peer.id.value());
    return peer.history.is_forced() && (peer.history.parent == before.history.value || was_forced_again) &&
           before.peers && before.peers->others.contains(peer.id) &&
           before.peers->others.at(peer.id).urls == peer.profile.peer_urls;
  };
  const auto is_tolerated = [&](const Greeting& peer) {
    return is_forced(peer) && before.HasServedBeside(peer.history.value);
  };
  const auto is_yielded_to = [&](const Greeting& peer) {
    return is_tolerated(peer) && plan.record.yielded_to == peer.id;
  };
  if (plan.record.is_forced_out && !before.is_forced_out && heard.Find(is_yielded_to) != nullptr)
    return "a member yields to a forced start beside which it has served";
  const bool meets_forced =
      heard.Find([&](const Greeting& peer) { return is_forced(peer) && !is_tolerated(peer); }) != nullptr;
  const bool has_company = std::ranges::any_of(heard.probed, [&](const bootstrap::Heard::Process& peer) {
    return is_own(peer) &&
           (peer.leader != MemberId(0) || peer.reports_conflict || peer.id == before.yielded_to);
  });
  const bool runs = plan.action == Action::kRestart || plan.action == Action::kResync;
  return runs && (meets_forced || before.is_forced_out) && !has_company
             ? "a member that a forced start has removed runs without a working quorum"
             : "";
}

}  // namespace

unsigned StartSteps::Callers(const World& world, size_t i) const {
  unsigned callers = 0;
  const std::vector<std::string> urls = {Model::UrlOf(static_cast<int>(i) + 1)};
  for (size_t other = 0; other < model_.size(); ++other) {
    const Machine& machine = world.machines[other];
    const std::vector<int>& list = model_.scenario().machines[other].list;
    const bool knows =
        list.front() == kAny || std::ranges::contains(list, static_cast<int>(i) + 1) ||
        std::ranges::contains(model_[machine.disk.log].members, urls, &cluster::Member::peer_urls);
    if (other != i && knows && machine.is_off == 0 &&
        model_.RecordOf(machine).stage != IdentityRecord::Stage::kEmpty)
      callers |= 1U << other;
  }
  return callers;
}

StartSteps::Contact StartSteps::ContactOf(const World& world, size_t i, size_t other) const {
  if (world.late_to == i + 1 && world.late_from == other + 1)
    return {.machine = world.late,
            .leader = world.late.leads != 0 ? model_.RecordOf(world.late).id : MemberId()};
  return {.machine = world.machines[other], .leader = model_.LeaderKnownTo(world, other)};
}

void StartSteps::ForEach(const World& world, size_t i, Visit visit) {
  const unsigned callers = Callers(world, i);
  const auto choices =
      static_cast<unsigned>(model_.scenario().machines[i].list.front() == kAny ? model_.size() : 1);
  const unsigned sets = 1U << model_.size();
  for (unsigned choice = 0; choice < sets * sets * choices; ++choice) {
    const Reach reach{.answers = choice % sets, .calls = choice / sets % sets, .any = choice / sets / sets};
    // A response has all the information of an incoming handshake.
    if (!Has(reach.answers, i) || (reach.calls & ~callers) != 0 ||
        (reach.answers & callers & ~reach.calls) != 0)
      continue;
    const Outcome& outcome = Attempt(world, i, reach);
    for (const Machine& stage : outcome.stages) {
      World next = world;
      next.machines[i] = stage;
      if (world.late_to == i + 1) next.late = {}, next.late_to = next.late_from = 0;
      const auto describe = [&] {
        return fmt::format("m{} reaches {}, is called by {}, and {}{}", i + 1,
                           Names(reach.answers & ~(1U << i)), Names(reach.calls), outcome.description,
                           &stage == &outcome.stages.back() ? "" : "; it crashes on the way");
      };
      if (!(next == world)) visit({.world = next, .describe = describe, .violation = outcome.violation});
    }
  }
}

const StartSteps::Outcome& StartSteps::Undisturbed(const World& world, size_t i) {
  return Attempt(world, i, {.answers = (1U << model_.size()) - 1, .calls = Callers(world, i)});
}

const StartSteps::Outcome& StartSteps::Attempt(const World& world, size_t i, Reach reach) {
  const LogId archived = model_.has_archive() ? world.acknowledged : kNoLog;
  std::string key;
  AppendBytes(key, std::array<uint32_t, 5>{
                       static_cast<uint32_t>(i), reach.answers, reach.calls, static_cast<uint32_t>(reach.any),
                       world.machines[i].forces == kHasSpentFlag ? world.acknowledged : archived});
  AppendBytes(key, world.machines[i]);
  for (size_t other = 0; other < model_.size(); ++other) {
    if (other == i || !Has(reach.answers | reach.calls, other)) continue;
    Contact contact = ContactOf(world, i, other);
    contact.machine.disk = {.record = contact.machine.disk.record, .log = contact.machine.disk.log};
    contact.machine.was_wiped = 0;
    AppendBytes(key, contact.machine);
    AppendBytes(key, contact.leader.value());
  }
  if (known_.size() > kMaxCachedOutcomes) known_.clear();
  const auto [found, is_new] = known_.try_emplace(std::move(key));
  if (!is_new) return found->second;
  Machine machine = world.machines[i];
  if (machine.forces == kHasSpentFlag && !bootstrap::ForcesWhenSpent(model_.LocalStateOf(machine)))
    machine.forces = 0;
  bootstrap::Heard heard = ExchangeHandshakes(world, i, reach, machine);
  if (machine.forces == 0) Probe(world, i, machine, heard);
  if (archived != kNoLog)
    heard.find_archived = [cluster = model_[archived].cluster] { return std::optional(cluster); };
  Execute(bootstrap::Decide(model_.LocalStateOf(machine), model_.FlagsOf(i, machine), heard), world, i, heard,
          machine, found->second);
  return found->second;
}

bootstrap::Heard StartSteps::ExchangeHandshakes(const World& world, size_t i, Reach reach,
                                                Machine& machine) const {
  const bootstrap::LocalState local = model_.LocalStateOf(machine);
  const bootstrap::Flags flags = model_.FlagsOf(i, machine);
  bootstrap::Heard heard;
  if (bootstrap::HandshakeTargets(local, flags, heard).empty()) return heard;
  const auto greeting = [&](size_t other, bool answers) {
    const Contact contact = ContactOf(world, i, other);
    // A machine has to remember that a cluster exists, but no claim about that cluster's log.
    LogId log = contact.machine.disk.log;
    while (model_[log].index > 1) log = model_[log].before;
    // A machine that belongs to a cluster ignores other clusters.
    if (local.record.stage == IdentityRecord::Stage::kEmpty || model_[log].cluster == local.record.cluster)
      model_.Observe(machine, log);
    return model_.GreetingOf(other, contact.machine, answers ? contact.leader : MemberId(),
                             answers ? local.record.id : MemberId());
  };
  for (size_t other = 0; other < model_.size(); ++other) {
    if (Has(reach.calls, other)) heard.calls.push_back(greeting(other, /*answers=*/false));
  }
  for (std::vector<std::string> urls; !(urls = bootstrap::HandshakeTargets(local, flags, heard)).empty();) {
    for (const std::string& url : urls) {
      const size_t other = url == Model::UrlOf(kAny) ? reach.any : static_cast<size_t>(url.back() - '1');
      heard.replies.push_back({.url = url, .greeting = absl::UnavailableError("no answer")});
      if (other < model_.size() && Has(reach.answers, other) && world.machines[other].is_off == 0 &&
          model_.RecordOf(ContactOf(world, i, other).machine).id != MemberId(0))
        heard.replies.back().greeting = greeting(other, /*answers=*/true);
    }
  }
  return heard;
}

/// Models bootstrap/probe.cc for an ordinary start, which asks only machines that have answered the
/// handshake.
void StartSteps::Probe(const World& world, size_t i, const Machine& machine, bootstrap::Heard& heard) const {
  for (const auto& [id, urls] :
       bootstrap::ProbeTargets(model_.LocalStateOf(machine), model_.FlagsOf(i, machine), heard)) {
    const Greeting& answer =
        *std::ranges::find(heard.replies, urls.front(), &bootstrap::Heard::Reply::url)->greeting;
    const Contact contact = ContactOf(world, i, static_cast<size_t>(urls.front().back() - '1'));
    if (answer.stage == Greeting::Stage::kRunning)
      heard.probed.push_back(
          {answer, contact.machine.has_served_beside != 0, model_.RecordOf(contact.machine).ancestors});
  }
}

/// Models bootstrap/repair.cc.
absl::Status StartSteps::Recover(const World& world, const bootstrap::Heard& heard,
                                 IdentityRecord& record) const {
  std::vector<cluster::Member> members = {{.id = record.id}};
  for (const auto& [id, peer] : record.peers.value_or(recovery::Peers()).others)
    members.push_back({.id = id, .role = peer.votes ? cluster::Role::kVoter : cluster::Role::kLearner});
  const auto runs = [&record](const Greeting& greeting) {
    return greeting.cluster == record.cluster && identity::Match(greeting.history, record.history) &&
           !greeting.members.empty();
  };
  raft::Index newest;
  recovery::VoterLists lists;
  for (const bootstrap::Heard::Reply& reply : heard.replies) {
    if (!reply.greeting.ok() || !runs(*reply.greeting)) continue;
    const raft::Index applied = reply.greeting->applied_index;
    lists.reported.push_back({.source = reply.greeting->id,
                              .applied = applied,
                              .log_end = {.term = raft::Term(applied.value()), .index = applied},
                              .members = reply.greeting->members});
    if (applied <= newest) continue;
    newest = applied;
    members = reply.greeting->members;
  }
  health::ClusterHealth health;
  health.local.id = record.id;
  for (const cluster::Member& member : members) {
    health::MemberHealth& candidate = health.members.emplace_back();
    static_cast<cluster::Member&>(candidate) = member;
    const Greeting* const answer =
        heard.Find([&](const Greeting& other) { return runs(other) && other.id == member.id; });
    if (answer == nullptr) continue;
    candidate.answers = true;
    health::Report& report = candidate.report.emplace();
    report.leader = answer->leader;
    report.term = answer->applied_index.value();
    const raft::EntryId applied{.term = raft::Term(report.term), .index = answer->applied_index};
    raft::EntryId end = applied;
    for (const Machine& machine : world.machines) {
      const IdentityRecord& other = model_.RecordOf(machine);
      if (other.id == member.id && other.repair.is_under_way()) end = std::max(end, other.repair.min_log_end);
    }
    report.log = {
        .last_term = end.term.value(), .last_index = end.index.value(), .is_refilling = end != applied};
  }
  const absl::StatusOr<recovery::Verdict> verdict =
      recovery::JudgeRecovery(health, std::nullopt, /*has_waited=*/true, &lists);
  if (!verdict.ok()) return verdict.status();
  record.repair.stage = recovery::Repair::Stage::kResyncing;
  record.repair.min_log_end = verdict->bounds.min_log_end;
  return absl::OkStatus();
}

void StartSteps::Execute(bootstrap::Plan plan, const World& world, size_t i, const bootstrap::Heard& heard,
                         Machine machine, Outcome& outcome) {
  IdentityRecord& record = plan.record;
  const auto write = [&] {
    model_.Set(machine, record);
    outcome.stages.push_back(machine);
  };
  const auto run = [&](LogId log, const char* description) {
    outcome.description = description;
    machine.disk.log = log;
    write();
    record.stage = IdentityRecord::Stage::kMember;
    record.peer_urls = model_.FlagsOf(i, machine).self.profile.peer_urls;
    if (std::exchange(machine.forces, 0) != 0) {
      record.CompleteForcedStart(model_[log].history);
      machine.disk.observed = log;
    }
    machine.runs = 1;
    write();
  };
  if (!model_.scenario().machines[i].keeps_token) record.token.clear();
  recovery::CheckStep(model_.RecordOf(machine), record);
  outcome.description = fmt::format("{} {}", plan.action == Action::kWait ? "waits" : "stops:", plan.reason);
  outcome.names_command = !plan.advice.empty();
  const IdentityRecord& before = model_.RecordOf(machine);
  outcome.violation = CheckForcedOut(before, heard, plan);
  if (IsLeavingForcedOut(record) && !IsLeavingForcedOut(before) && machine.disk.keeps_old_files != 0) {
    // As bootstrap::AwaitRemovalOfMismatchedFiles.
    outcome.description = "waits for an operator to remove its old files";
    outcome.names_command = true;
    return outcome.stages.push_back(machine);
  }
  if (plan.action == Action::kTakeNewId) {
    if (IsLeavingForcedOut(before)) machine.disk.keeps_old_files = 1;
    outcome.description = fmt::format("takes the ID {:x}", record.id.value());
    machine.disk.log = kNoLog;
    while (model_[machine.disk.observed].index > 1)
      machine.disk.observed = model_[machine.disk.observed].before;
    outcome.stages.push_back(machine);
    if (++machine.ids > kMaxIds) outcome.violation = "a machine keeps taking new member IDs";
  }
  if (plan.action == Action::kForce && machine.forces == kHasSpentFlag && world.acknowledged != kNoLog &&
      !model_.Contains(machine.disk.log, world.acknowledged))
    outcome.violation = "a spent flag forces a member that lacks an acknowledged write";
  if (plan.action == Action::kRefuse) machine.forces = 0;
  write();
  const LogId log = machine.disk.log;
  switch (plan.action) {
    case Action::kRestart:
      if (model_[log].IsOnlyVoter(record.id) && heard.Find([&](const Greeting& peer) {
            return peer.cluster == record.cluster && peer.history == model_[log].history &&
                   peer.applied_index > model_[log].id().index;
          }) != nullptr)
        outcome.violation = "the only voter starts although a member has just told it of newer entries";
      return run(log, "restarts");
    case Action::kStayOut:
      outcome.description = "stays out";
      outcome.names_command = true;
      return;
    case Action::kBootstrap:
      return run(model_.Bootstrap(record.cluster, record.initial_members, i), "founds a cluster");
    case Action::kJoin:
      return run(kEmptyLog, "joins");
    case Action::kResync:
      return run(log, "runs to be refilled");
    case Action::kForce: {
      const auto take_others_out = [&](Entry& entry) {
        for (const cluster::Member& member : entry.members)
          entry.removed[member.id] = Greeting::Standing::kRemoved;
        entry.removed.erase(record.id);
        entry.members = {{.id = record.id, .peer_urls = record.peer_urls}};
        entry.history = {.value = entry.history.value << 8 | record.id.value(),
                         .parent = entry.history.value};
      };
      const bool is_done =
          log == kEmptyLog || (model_[log].members.size() == 1 && model_[log].history.parent != 0);
      if (log == kEmptyLog) machine.forces = 0;
      record.is_forcing = record.is_forcing || !is_done;
      write();
      return run(
          is_done ? log : model_.Append(log, fmt::format("force {}", record.id.value()), take_others_out),
          "forces a new cluster");
    }
    case Action::kRestore:
      outcome.description = "restores the backup";
      machine.disk.log = model_.Bootstrap(record.cluster, record.initial_members, i);
      write();
      record.is_restore_pending = false;
      return write();
    case Action::kRepair:
      if (const absl::Status recovered = Recover(world, heard, record); !recovered.ok()) {
        outcome.description = fmt::format("cannot be repaired: {}", recovered);
        outcome.names_command =
            !absl::IsUnavailable(recovered) || outcome.description.contains("--force-new-cluster");
        return;
      }
      outcome.description = "gives its log up";
      machine.disk.log = kEmptyLog;
      return write();
    default:
      return;
  }
}

}  // namespace kvorum::explorer
