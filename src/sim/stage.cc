#include "sim/stage.h"

#include <algorithm>

#include "operations/bootstrap/repair.h"
#include "store/apply/errors.h"

namespace kvorum::sim {

namespace {

constexpr Instant kMillisecond = 1'000'000;
constexpr Instant kSecond = 1'000 * kMillisecond;
constexpr size_t kMostOperations = 1 << 17;

}  // namespace

Stage::Stage(uint64_t seed, const Plan& plan, const Observer& observer)
    : plan_(plan),
      observer_(observer),
      scheduler_(seed),
      network_(&scheduler_, plan.network),
      truth_(&scheduler_),
      v2_truth_(&scheduler_) {}

Stage::~Stage() { EndAll(); }

void Stage::EndAll() {
  for (auto& node : nodes_) End(*node, false);
  wire_.Close();
}

void Stage::Build() {
  BuildMachines();
  BuildClients();
  BuildV2Clients();
  BuildUsers();
  BuildLockers();
  Supervise();
  CommitDatabases();
}

Node& Stage::AddMachine(Node::Options options) {
  options.disk = plan_.disk;
  options.overloaded = plan_.overloaded;
  options.member.allows_compression = plan_.compression;
  options.member.first_dictionary_bytes = 16 << 10;
  if (plan_.logs)
    options.on_log = [this, name = options.name](const std::string& line) { Say("{} logs: {}", name, line); };
  if (plan_.apis) options.wire = &wire_;
  if (plan_.archive) options.vault = &vault_;
  options.member.snapshot_count = plan_.snapshot_count;
  options.member.snapshot_catchup_entries = plan_.snapshot_catchup_entries;
  options.member.snapshot_bytes = plan_.snapshot_bytes;
  options.member.memory = plan_.memory;
  options.archive_keep = std::chrono::nanoseconds(plan_.archive_keep);
  options.member.max_pending_bytes = plan_.max_pending_bytes;
  options.member.read_limits = plan_.read_limits;
  options.member.pre_vote = plan_.pre_vote;
  options.member.compaction_batch_limit = plan_.compaction_batch;
  options.member.lease_checkpoint_interval = std::chrono::seconds(plan_.lease_checkpoint_seconds);
  options.repair.scrub_interval = std::chrono::nanoseconds(plan_.scrub_every);
  options.maintenance.retention = options.member.profile.retention == 0
                                      ? plan_.retention
                                      : plan_.retention.With(options.member.profile.retention);
  options.on_compact = [this](Node& node, int64_t revision) {
    Say("{} compacts to revision {} by itself", node.name(), revision);
    truth_.CatchUp(node, revision);
    auto_compactions_.OnCompact(scheduler_.now(), node.id(), revision, node.running()->current_revision());
  };
  if (plan_.hash_check_every != 0) {
    options.repair.initial_corrupt_check = true;
    options.repair.corrupt_check_time = std::chrono::nanoseconds(plan_.hash_check_every);
    options.repair.compact_hash_check_time = options.repair.corrupt_check_time;
  }
  if (!release_.empty()) options.member.release = release_;
  nodes_.push_back(std::make_unique<Node>(&network_, &tap_, std::move(options)));
  Node& node = *nodes_.back();
  present_.push_back(&node);
  const double part = static_cast<double>(scheduler_.chance().Below(2001)) / 1000 - 1;
  node.clock().SetRate(1 + part * plan_.clock_drift);
  return node;
}

Node& Stage::Join(MemberId id, std::string url) {
  const std::string name = fmt::format("m{}", nodes_.size() + 1);
  Say("{} is to join as {:x} at {}", name, id.value(), url);
  Node::Options options;
  options.name = name;
  options.peer_url = std::move(url);
  options.joins_as = id;
  return AddMachine(std::move(options));
}

Node& Stage::AddJoiner(std::string url, health::Profile profile, Instant delay) {
  Node::Options options{.name = fmt::format("m{}", nodes_.size() + 1),
                        .peer_url = std::move(url),
                        .is_join_fixed = !plan_.autopilot.needs_init};
  options.join = [this] {
    std::vector<std::string> urls;
    for (const Node* node : present_) urls.push_back(node->peer_urls().front());
    return urls;
  };
  options.member.profile = std::move(profile);
  options.member.abilities = cluster::KnownAbilities();
  options.member.serves_as_learner = true;
  options.member.quota_bytes = options.member.profile.quota_bytes;
  options.maintenance.replace_after = std::chrono::nanoseconds(plan_.autopilot.replace_after);
  options.maintenance.promote_after = std::chrono::nanoseconds(plan_.autopilot.promote_after);
  Node& node = AddMachine(std::move(options));
  node.Wipe();
  node.Kill(/*power_cut=*/true);
  KeepDown(node, delay);
  return node;
}

void Stage::Shut(Node& node, Instant delay) {
  node.up() ? Kill(node, scheduler_.chance().OneIn(1, 2)) : End(node, true);
  KeepDown(node, delay);
}

void Stage::BuildMachines() {
  if (plan_.autopilot.voters > 0) return;  // the Fleet has them
  std::map<std::string, std::vector<std::string>> cluster;
  for (uint64_t i = 1; i <= plan_.members; ++i) {
    cluster[fmt::format("m{}", i)] = {fmt::format("http://m{}:2380", i)};
  }
  for (const auto& [name, urls] : cluster) {
    Node::Options options;
    options.name = name;
    options.peer_url = urls[0];
    options.initial_cluster = cluster;
    AddMachine(std::move(options));
  }
  for (Node* node : present_) Start(*node);
}

void Stage::BuildClients() {
  // Addresses alone: what is not used costs nothing, and nothing is moved while it grows.
  history_.operations.reserve(kMostOperations);
  const Client::Nodes nodes = [this]() -> const std::vector<Node*>& { return present_; };
  for (uint64_t i = 1; i <= plan_.clients; ++i) {
    clients_.push_back(std::make_unique<Client>(i, plan_.users ? UserOf(i) : "", &scheduler_, &plan_.workload,
                                                &truth_, nodes, &history_));
    clients_.back()->Start();
  }
  for (uint64_t i = 1; i <= plan_.watchers; ++i) {
    watchers_.push_back(std::make_unique<Watcher>(plan_.clients + i, &scheduler_, &truth_, nodes, &history_));
    watchers_.back()->Start();
  }
  for (uint64_t i = 1; i <= plan_.leasers; ++i) {
    leasers_.push_back(
        std::make_unique<Leaser>(plan_.clients + plan_.watchers + i, &scheduler_, nodes, &history_));
    leasers_.back()->Start();
  }
}

void Stage::BuildV2Clients() {
  const Client::Nodes nodes = [this]() -> const std::vector<Node*>& { return present_; };
  uint64_t id = plan_.clients + plan_.watchers + plan_.leasers;
  for (uint64_t i = 0; i < plan_.v2_clients; ++i) {
    v2_clients_.push_back(
        std::make_unique<V2Client>(++id, &scheduler_, &plan_.v2_workload, nodes, &history_));
    v2_clients_.back()->Start();
  }
  for (uint64_t i = 0; i < plan_.v2_watchers; ++i) {
    v2_watchers_.push_back(std::make_unique<V2Watcher>(++id, &scheduler_, &v2_truth_, nodes, &history_));
    v2_watchers_.back()->Start();
  }
}

void Stage::BuildUsers() {
  if (!plan_.users) return;
  const Client::Nodes nodes = [this]() -> const std::vector<Node*>& { return present_; };
  user_admin_ = std::make_unique<UserAdmin>(&scheduler_, nodes, &history_);
  recorder_.OnApplied([this](MemberId id, uint64_t index) {
    for (Node* node : present_) {
      if (node->id() == id && node->running() != nullptr) user_admin_->Look(*node->running(), index);
    }
  });
  user_admin_->Start();
  for (uint64_t i = 0; i < 2; ++i) {
    user_watchers_.push_back(std::make_unique<UserWatcher>(UserOf(i), &scheduler_, nodes, &history_));
    user_watchers_.back()->Start();
  }
}

void Stage::BuildLockers() {
  const Client::Nodes nodes = [this]() -> const std::vector<Node*>& { return present_; };
  const uint64_t others =
      plan_.clients + plan_.watchers + plan_.leasers + plan_.v2_clients + plan_.v2_watchers;
  for (uint64_t i = 1; i <= plan_.lockers; ++i) {
    lockers_.push_back(std::make_unique<Locker>(others + i, &scheduler_, nodes, &history_));
    lockers_.back()->Start();
  }
}

void Stage::StopClients() {
  if (user_admin_ != nullptr) user_admin_->Stop();
  for (const auto& watcher : user_watchers_) watcher->Stop();
  for (const auto& locker : lockers_) locker->Stop();
  for (const auto& client : clients_) client->Stop();
  for (const auto& watcher : watchers_) watcher->Stop();
  for (const auto& leaser : leasers_) leaser->Stop();
  for (const auto& client : v2_clients_) client->Stop();
  for (const auto& watcher : v2_watchers_) watcher->Stop();
}

Instant Stage::clock_ahead() const {
  Instant most = 0;
  for (const auto& node : nodes_) most = std::max(most, node->clock().furthest_ahead());
  return most + most_drift();
}

Instant Stage::clock_behind() const {
  Instant most = 0;
  for (const auto& node : nodes_) most = std::max(most, node->clock().furthest_behind());
  return most + most_drift();
}

Instant Stage::most_drift() const {
  return static_cast<Instant>(plan_.clock_drift * static_cast<double>(scheduler_.now()));
}

void Stage::Start(Node& node) {
  node.Start([this, &node](const absl::Status& status) { OnStarted(node, status); });
}

void Stage::OnStarted(Node& node, const absl::Status& status) {
  Say("{} starts{}", node.name(), status.ok() ? "" : ": " + std::string(status.message()));
  if (status.ok()) {
    truth_.Follow(node);
    v2_truth_.Follow(node);
    return;
  }
  // The disk failed once more or is full, or one that joins found nobody who could tell it what it has to
  // know.
  const bool failed =
      absl::IsInternal(status) || (absl::IsResourceExhausted(status) && node.disk().env().full());
  const bool has_yielded = forced_ != MemberId(0) && node.SavedRecord().yielded_to == forced_;
  if (failed || has_yielded || node.IsJoining() || bootstrap::IsWaiting(status) ||
      (absl::IsDataLoss(status) && IsSuspect(node))) {
    down_until_[&node] = scheduler_.now() + kSecond;
    return;
  }
  if (IsSuspect(node) && (suspects_.at(node.id()) == Owed::kRefusal || removable_.contains(node.id()))) {
    suspects_.erase(node.id());
    broken_.insert(node.id());
    down_until_[&node] = kNever;
    return;
  }
  if (status == apply::RemovedError()) {
    down_until_[&node] = plan_.autopilot.voters > 0 ? scheduler_.now() + kSecond : kNever;
    return;
  }
  violations_.push_back(fmt::format("{} does not start: {}", node.name(), status));
  scheduler_.Stop();
}

void Stage::Kill(Node& node, bool power_cut) {
  if (!node.up()) return;
  ++kills_;
  Say("{} {}", node.name(), power_cut ? "loses power" : "is killed");
  End(node, power_cut);
  down_until_[&node] = scheduler_.now() + scheduler_.Between(0, 5 * kSecond);
}

void Stage::End(Node& node, bool power_cut) {
  truth_.Leave(node);
  v2_truth_.Leave(node);
  for (const auto& watcher : watchers_) watcher->Leave(node);
  for (const auto& watcher : v2_watchers_) watcher->Leave(node);
  for (const auto& watcher : user_watchers_) watcher->Leave(node);
  for (const auto& locker : lockers_) locker->Leave(node);
  node.Kill(power_cut);
}

void Stage::Retire(Node& node) {
  Say("{} is taken away", node.name());
  End(node, true);
  network_.SetNames(node.host(), {});
  broken_.erase(node.id());
  suspects_.erase(node.id());
  std::erase(present_, &node);
}

void Stage::LoseDisk(Node& node) {
  Say("{} loses its disk", node.name());
  End(node, true);
  node.Wipe();
  broken_.insert(node.id());
  down_until_[&node] = kNever;
}

void Stage::HarmFiles(Node& node, absl::FunctionRef<void()> harm) {
  End(node, true);
  harm();
  suspects_[node.id()] = Owed::kRefusal;
  down_until_[&node] = scheduler_.now() + scheduler_.Between(0, 5 * kSecond);
}

void Stage::HarmMember(Node& node, absl::FunctionRef<void()> harm) {
  HarmFiles(node, harm);
  NoteSick(node);
}

/// Whoever starts processes that end may do so with this one too.
void Stage::EndRemoved(Node& node) {
  Say("{} ends, removed", node.name());
  if (!removable_.contains(node.id())) {
    violations_.push_back(fmt::format("{} ends as removed, although nobody removed it", node.name()));
  }
  End(node, false);
  const bool again = scheduler_.chance().OneIn(1, 2);
  down_until_[&node] = again ? scheduler_.now() + scheduler_.Between(0, kSecond) : kNever;
}

void Stage::CheckNotAccused(Node& node) {
  if (node.is_damaged() && !IsSuspect(node)) {
    violations_.push_back(fmt::format("{} takes sound data for damaged or lost", node.name()));
    return scheduler_.Stop();
  }
  for (const health::Digest& digest : node.running()->condition().digests) {
    if (digests_.try_emplace(digest.index, digest.hash).first->second == digest.hash) continue;
    violations_.push_back(
        fmt::format("{} has another digest than the others at entry {}", node.name(), digest.index));
    return scheduler_.Stop();
  }
}

void Stage::Supervise() {
  int64_t revision = truth_.last();
  for (Node* node : present_) {
    if (node->up()) revision = std::max(revision, node->running()->current_revision());
    if (node->up()) CheckNotAccused(*node);
    if (IsSuspect(*node) && !node->is_sick()) suspects_.erase(node->id());
    if (node->up() && node->removed()) EndRemoved(*node);
    if (node->up() && node->ended()) Kill(*node, false);
    if (!node->up() && !node->starting() && scheduler_.now() >= down_until_[node]) Start(*node);
  }
  // While no member serves, the WAL may hold a revision that has already replaced this one for all readers.
  const auto serves = [](Node* node) { return node->up() && node->running()->status().ready; };
  if (plan_.retention.period.count() > 0 && std::ranges::any_of(present_, serves))
    auto_compactions_.NoteRevision(scheduler_.now(), revision);
  scheduler_.After(50 * kMillisecond, [this] { Supervise(); });
}

void Stage::CommitDatabases() {
  for (Node* node : present_) node->CommitDatabase();
  scheduler_.After(plan_.commit_every, [this] { CommitDatabases(); });
}

}  // namespace kvorum::sim
