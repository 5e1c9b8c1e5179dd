#include "sim/explorer/search.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>

#include "absl/container/flat_hash_set.h"
#include "base/check.h"
#include "fmt/format.h"
#include "sim/explorer/cluster_steps.h"
#include "sim/explorer/start_steps.h"

namespace kvorum::explorer {
namespace {

/// A world without faults must settle within this many steps.
constexpr int kMaxSettlingSteps = 100;

class Search {
 public:
  explicit Search(const Scenario& scenario) : model_(scenario) {}

  Finding Run() {
    World first = model_.First();
    if (model_.scenario().begins == Scenario::Begins::kBootstrapped) {
      // The leftover replica is off during the bootstrap.
      const bool was_off = std::exchange(first.machines.back().is_off, 1) != 0;
      first = Settled(first);
      first.machines.back().is_off = was_off ? 1 : 0;
      KVORUM_CHECK(Serves(model_, first, 0));
    }
    Add(first, 0);
    for (uint32_t at = 0; at < states_.size() && finding_.violation.empty(); ++at) {
      const World world = states_[at].world;
      finding_.undetectable += world.is_over;
      if (world.is_over != 0) continue;
      ForEachStep(world, [&](const Step& step) {
        if (step.violation.empty() || !finding_.violation.empty()) return Add(step.world, at);
        finding_.violation = fmt::format("SAFETY: {}", step.violation);
        const std::string last = step.describe();
        failed_ = {at, last};
      });
    }
    if (failed_) {
      TracePathTo(failed_->first);
      finding_.trace.push_back(failed_->second);
    }
    for (uint32_t at = 0; at < states_.size() && finding_.violation.empty(); ++at) CheckProgress(at);
    finding_.states = states_.size();
    return finding_;
  }

 private:
  struct State {
    World world;
    uint32_t before = 0;
  };

  void Add(const World& world, uint32_t before) {
    if (seen_.insert(world).second) states_.push_back({world, before});
  }

  bool IsStarting(const World& world, size_t i) const {
    return world.machines[i].runs == 0 && world.machines[i].is_off == 0;
  }

  void ForEachStep(const World& world, Visit visit) {
    for (size_t i = 0; i < model_.size(); ++i) {
      if (IsStarting(world, i)) starts_.ForEach(world, i, visit);
    }
    ForEachClusterStep(model_, world, visit);
    ForEachDisturbance(model_, world, visit);
  }

  /// No response is delayed, and a leader without a majority has stepped down.
  World WithoutFaults(World world) const {
    world.late = {};
    world.late_to = world.late_from = 0;
    for (size_t i = 0; i < model_.size(); ++i) {
      if (!Serves(model_, world, i)) world.machines[i].leads = 0;
    }
    return world;
  }

  /// The next step if nothing goes wrong, and no leader is deposed.
  std::optional<World> StepWithoutFaults(World world, std::string* description) {
    world = WithoutFaults(world);
    for (size_t i = 0; i < model_.size(); ++i) {
      if (!IsStarting(world, i)) continue;
      const StartSteps::Outcome& outcome = starts_.Undisturbed(world, i);
      World next = world;
      next.machines[i] = outcome.stages.back();
      if (description != nullptr) *description = fmt::format("m{} {}", i + 1, outcome.description);
      if (!(next == world)) return next;
    }
    std::optional<World> next;
    ForEachClusterStep(model_, world, [&](const Step& step) {
      if (next || step.world == world || Deposes(world, step.world)) return;
      next = step.world;
      if (description != nullptr) *description = step.describe();
    });
    return next;
  }

  bool Deposes(const World& before, const World& after) const {
    for (size_t i = 0; i < model_.size(); ++i) {
      if (after.machines[i].leads > before.machines[i].leads && Serves(model_, before, i)) return true;
    }
    return false;
  }

  World Settled(World world) {
    while (const std::optional<World> next = StepWithoutFaults(world, nullptr)) world = *next;
    return world;
  }

  /// Empty if every machine serves or names a remedy.
  std::string DescribeStuckMachine(World world) {
    world = WithoutFaults(world);
    for (size_t i = 0; i < model_.size(); ++i) {
      if (!model_.IsOurs(i) || world.machines[i].is_off != 0 || Serves(model_, world, i) ||
          LacksMajority(model_, world, i))
        continue;
      if (world.machines[i].runs != 0) return fmt::format("m{} runs in a majority that has no leader", i + 1);
      const StartSteps::Outcome& outcome = starts_.Undisturbed(world, i);
      const recovery::IdentityRecord& record = model_.RecordOf(world.machines[i]);
      std::set<uint64_t> histories;  // of the clusters that the machine may join
      for (const int named : model_.scenario().machines[i].list) {
        const auto other = static_cast<size_t>(named - 1);
        if (named == kAny || !model_.IsOurs(other) || !Serves(model_, world, other)) continue;
        const Entry& entry = model_[world.machines[other].disk.log];
        if (!record.waits_for_cluster() || entry.cluster == record.cluster)
          histories.insert(entry.history.value);
      }
      const bool could_join =
          record.stage == recovery::IdentityRecord::Stage::kEmpty && histories.size() == 1;
      if (!outcome.names_command || could_join)
        return fmt::format("for ever, m{} {}", i + 1, outcome.description);
    }
    return "";
  }

  void CheckProgress(uint32_t at) {
    std::vector<World> path = {states_[at].world};
    std::string stuck;
    while (path.back().is_over == 0 && !settles_.contains(path.back())) {
      const std::optional<World> next = StepWithoutFaults(path.back(), nullptr);
      if (!next || path.size() > kMaxSettlingSteps) {
        stuck = next ? "the machines never come to rest" : DescribeStuckMachine(path.back());
        break;
      }
      path.push_back(*next);
    }
    if (stuck.empty()) return settles_.insert(path.begin(), path.end());
    finding_.violation = "LIVENESS: " + stuck;
    TracePathTo(at);
    finding_.trace.emplace_back("the faults end");
    for (size_t i = 0; i + 1 < std::min<size_t>(path.size(), 20); ++i)
      StepWithoutFaults(path[i], &finding_.trace.emplace_back());
  }

  void TracePathTo(uint32_t at) {
    if (at == 0) return;
    const State& state = states_[at];
    TracePathTo(state.before);
    std::string description;
    ForEachStep(states_[state.before].world, [&](const Step& step) {
      if (description.empty() && step.world == state.world) description = step.describe();
    });
    finding_.trace.push_back(std::move(description));
  }

  Model model_;
  StartSteps starts_{&model_};
  std::deque<State> states_;
  absl::flat_hash_set<World> seen_;
  absl::flat_hash_set<World> settles_;
  std::optional<std::pair<uint32_t, std::string>> failed_;  // a state, and the failing step
  Finding finding_;
};

}  // namespace

Finding Explore(const Scenario& scenario) { return Search(scenario).Run(); }

}  // namespace kvorum::explorer
