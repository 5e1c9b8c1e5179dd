#include <algorithm>
#include <cstdlib>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/random.h"
#include "base/status.h"
#include "base/testing/fault_env.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "operations/restore/restore.h"
#include "sim/scenarios/abandon.h"
#include "sim/scenarios/scene.h"
#include "sim/storage/memory_databases.h"
#include "store/mvcc/record_format.h"
#include "store/settings/settings.h"

namespace kvorum::sim {
namespace {

constexpr Instant kDay = 86'400 * kSecond;

/// A cluster whose history forks, with clocks that jump and an archive that fails, lies and loses objects.
///
/// Every restore must fail, or yield a state that the cluster really had at that point. Once the faults have
/// ended and the operator has reset a lost archive, the range that the leader reports must be restorable.
class BackupRun {
 public:
  explicit BackupRun(uint64_t seed) : random_(seed), scene_({.vault = &vault_}), live_(scene_.nodes()) {
    scene_.ForgetHistory();  // Raft promises nothing across a fork
  }

  Violations Play() {
    WriteFor(3);
    for (int step = 0; step < 12 && violations_.empty(); ++step) {
      Disturb();
      WriteFor(random_.Below(6));
      for (int i = 0; i < 3; ++i) CheckAnyRestore();
      if (step % 4 == 3) CheckReport();
    }
    if (violations_.empty()) return {};
    for (const auto& [name, content] : vault_.objects()) trace_ += name + "\n";
    violations_.push_back(trace_);
    return violations_;
  }

 private:
  /// Each write has a unique number. A forced start that raises the revision counts as the write 0.
  struct Write {
    uint64_t number = 0;
    int64_t revision = 0;
    int64_t second = 0;  ///< the true time, regardless of clock faults
  };
  using Writes = std::vector<Write>;
  using Records = std::map<int64_t, uint64_t>;  ///< the numbers in a database, by revision
  static constexpr uint64_t kKeyCount = 5;

  static std::string KeyOf(uint64_t number) { return fmt::format("key {}", number % kKeyCount); }
  static uint64_t NumberIn(std::string_view value) {
    uint64_t number = 0;
    return absl::SimpleAtoi(std::string(value), &number) ? number : 0;
  }
  static int64_t RevisionOf(const Writes& history) { return history.empty() ? 1 : history.back().revision; }
  int64_t AnyRevision(int64_t from) {
    std::vector<int64_t> revisions = {from};
    for (const Write& write : histories_.back()) {
      if (write.revision > from) revisions.push_back(write.revision);
    }
    return revisions[random_.Below(revisions.size())];
  }

  int64_t Now() { return (NodeClock::kEpoch + scene_.scheduler().now()) / kSecond; }

  Node& Leader() {
    const auto leads = [](Node* node) { return node->ready() && node->member()->status().is_leader; };
    KVORUM_CHECK(scene_.Until([&] { return std::ranges::count_if(live_, leads) == 1; }), "nobody leads");
    return **std::ranges::find_if(live_, leads);
  }

  void WriteFor(uint64_t seconds) {
    for (uint64_t i = 0; i < 2 * seconds; ++i) {
      Node& leader = Leader();
      scene_.Let(kSecond / 2 - scene_.scheduler().now() % (kSecond / 2));
      Write write{.number = ++written_, .second = Now()};
      write.revision = scene_.Put(leader, KeyOf(written_), std::to_string(written_));
      histories_.back().push_back(write);
    }
  }

  void KillAll() {
    for (Node* node : scene_.nodes()) node->Kill(false);
    scene_.Let(kSecond);  // lets the messages in flight expire
  }

  /// Restarts the members from a state in the history `parent`.
  void Fork(Writes parent) {
    const int64_t began = Now();
    for (Node* node : live_) {
      // A forced start waits for the other members first.
      absl::Status status = node->Start();
      for (int second = 0; second < 40 && absl::IsUnavailable(status); ++second) {
        scene_.Let(kSecond);
        status = node->Start();
      }
      if (const int64_t revision = AdvisedRevision(status); revision != 0) {
        node->SetAbandonRevision(revision);
        return Fork(std::move(parent));
      }
      KVORUM_CHECK(status.ok(), "{}", status.ToString());
    }
    for (Node* node : live_) {
      KVORUM_CHECK(scene_.Until([node] { return node->ready(); }), "{} of {} is not ready: {}{}",
                   node->name(), live_.size(), node->fatal().ToString(),
                   node->is_damaged() ? ", damaged" : "");
    }
    const int64_t revision = Leader().member()->current_revision();
    uint64_t newest = 0;
    for (uint64_t key = 0; key < kKeyCount; ++key)
      newest = std::max(newest, NumberIn(scene_.Get(Leader(), KeyOf(key))));
    std::erase_if(parent,
                  [&](const Write& write) { return write.revision > revision || write.number > newest; });
    if (revision > RevisionOf(parent)) parent.push_back({.revision = revision, .second = began});
    histories_.push_back(std::move(parent));
  }

  void ForceNewCluster() {
    Node& behind = live_.size() > 1 ? scene_.Other(Leader()) : Leader();
    if (live_.size() > 1) {
      behind.Kill(false);
      WriteFor(random_.Below(5));
    }
    KillAll();
    live_ = {&behind};
    behind.SetForceNewCluster(true);
    Fork(histories_.back());
    behind.SetForceNewCluster(false);
  }

  void RestoreStaleImages() {
    std::vector<Node::Image> images;
    images.reserve(live_.size());
    for (Node* node : live_) images.push_back(node->TakeImage());
    WriteFor(random_.Below(5));
    KillAll();
    for (size_t i = 0; i < live_.size(); ++i) live_[i]->PutImage(std::move(images[i]));
    Fork(histories_.back());
  }

  /// To the archive, this looks like a restore with the same token: the same IDs, and a new Raft log.
  void RestartEmpty() {
    KillAll();
    live_ = scene_.nodes();
    for (Node* node : live_) node->Wipe();
    for (Node* node : live_) node->BootstrapDespiteArchive();
    Fork({});
  }

  void JumpClock() {
    WriteFor(8);
    scene_.Let(3 * kSecond);
    const int64_t quiet = Now() - 1;
    Node& leader = Leader();
    leader.clock().SetWallOffset(random_.OneIn(1, 2) ? kDay : -kDay);
    WriteFor(1);
    leader.clock().SetWallOffset(0);
    WriteFor(8);
    CheckRestore({.unix_seconds = quiet}, "");
  }

  void CorruptObject() {
    std::map<std::string, std::string>& objects = vault_.objects();
    if (objects.empty()) return;
    const auto object = std::next(objects.begin(), static_cast<int64_t>(random_.Below(objects.size())));
    if (random_.OneIn(1, 2)) {
      objects.erase(object);
    } else {
      object->second[random_.Below(object->second.size())] ^= 1;
    }
  }

  void Disturb() {
    const uint64_t fault = random_.Below(10);
    trace_ += fmt::format("second {:x}: fault {}\n", Now() * 1000, fault);
    switch (fault) {
      case 0:
        return ForceNewCluster();
      case 1:
        return RestoreStaleImages();
      case 2:
        return RestartEmpty();
      case 3:
        return JumpClock();
      case 4:
        return scene_.Restart(*live_[random_.Below(live_.size())], true);
      case 5:
        return vault_.SetReachable(random_.OneIn(1, 2));
      case 6:
        return vault_.SetFate(
            [this] { return static_cast<Vault::Fate>(random_.OneIn(1, 4) ? random_.Below(4) : 0); });
      case 7:
        if (random_.OneIn(1, 2)) vault_.objects().clear();
        return;
      default:
        return CorruptObject();
    }
  }

  absl::StatusOr<Records> Restore(const archive::Goal& goal, const std::string& timeline = "") {
    kvorum::testing::FaultEnv env;
    MemoryDatabases databases;
    const NodeClock clock(&scene_.scheduler());
    KVORUM_RETURN_IF_ERROR(restore::Restore({.source = {.place = Vault::kPlace, .timeline = timeline},
                                             .goal = goal,
                                             .data_dir = "/new",
                                             .name = "new",
                                             .initial_cluster = {{"new", {"http://new:1"}}},
                                             .advertise_peer_urls = {"http://new:1"}},
                                            vault_.PortsWith(env, clock, databases)));
    Records values;
    KVORUM_RETURN_IF_ERROR(databases.Take()->NewReadView()->Scan(
        backend::Bucket::kKey, "", "", [&](std::string_view key, std::string_view record) {
          values[mvcc::ParseRevisionKey(key).value().revision.main] =
              NumberIn(mvcc::ParseRecord(record).value_or(mvcc::Record()).value);
          return true;
        }));
    return values;
  }

  static bool Had(const Writes& history, const Records& values, const archive::Goal& goal) {
    const int64_t revision = values.empty() ? 1 : values.rbegin()->first;
    const auto end = std::ranges::upper_bound(history, revision, {}, &Write::revision);
    if (goal.revision.value_or(revision) != revision) return false;
    // Only a forced start compacts, and keeps the last write of each key.
    Records all;
    Records kept;
    std::map<std::string, Write> current;
    for (const Write& write : std::span(history.begin(), end)) {
      if (write.number == 0) {
        kept.clear();
        for (const auto& [key, last] : current) kept[last.revision] = last.number;
      } else {
        current[KeyOf(write.number)] = write;
        kept[write.revision] = write.number;
      }
      all[write.revision] = write.number;
    }
    if (!std::ranges::includes(all, values) || !std::ranges::includes(values, kept)) return false;
    // An abandoned history may lack the last writes. A state may lack later writes of the same second.
    return !goal.unix_seconds || ((values.empty() || (end - 1)->second <= goal.unix_seconds) &&
                                  (end == history.end() || end->second >= goal.unix_seconds));
  }

  void CheckAnyRestore() {
    archive::Goal goal;
    const uint64_t kind = random_.Below(4);
    if (kind == 0) goal.revision = AnyRevision(1);
    if (kind > 1) goal.unix_seconds = Now() - static_cast<int64_t>(random_.Below(40));
    CheckRestore(goal, random_.OneIn(1, 3) ? std::to_string(1 + random_.Below(3)) : "");
  }

  void CheckRestore(const archive::Goal& goal, const std::string& timeline) {
    const auto values = Restore(goal, timeline);
    if (!values.ok()) return;
    if (std::ranges::any_of(histories_, [&](const Writes& history) { return Had(history, *values, goal); }))
      return;
    violations_.push_back(
        fmt::format("a restore to revision {}, second {} gives a state at revision {} that never was then",
                    goal.revision.value_or(0), goal.unix_seconds.value_or(0),
                    values->empty() ? 1 : values->rbegin()->first));
  }

  member::ArchiveStatus AwaitStatus() {
    // Enough for two scrub passes and the members' timeouts.
    scene_.Let(static_cast<Instant>(60 + 4 * vault_.objects().size()) * kSecond);
    return Leader().member()->history()->archive().value_or(member::ArchiveStatus());
  }

  /// If the cluster began empty or on old data, a restore stops and names the timelines; the last one named
  /// is the current one.
  absl::StatusOr<Records> RestoreCurrent(const archive::Goal& goal) {
    auto values = Restore(goal);
    const std::string error(values.status().message());
    if (!absl::StrContains(error, "started empty by mistake") &&
        !absl::StrContains(error, "lacks acknowledged"))
      return values;
    return Restore(goal, error.substr(error.rfind(' ') + 1));
  }

  void CheckReport() {
    vault_.SetReachable(true);
    vault_.SetFate(nullptr);
    WriteFor(1);
    member::ArchiveStatus status = AwaitStatus();
    if (absl::StrContains(status.error, "settings reset archive")) {
      Leader().member()->writes().ProposeControl(settings::ChangeOf(settings::kArchive, {}),
                                                 member::Leader::kAny, [](const apply::Result&) {});
      status = AwaitStatus();
    }
    const Writes& history = histories_.back();
    if (!status.restorable || status.restorable->to_revision != RevisionOf(history))
      return violations_.push_back("the archive does not heal: " + status.error);
    const int64_t from = status.restorable->from_revision;
    const int64_t between = AnyRevision(from);
    for (const archive::Goal& goal :
         {archive::Goal{.revision = from}, archive::Goal{.revision = between},
          archive::Goal{.revision = status.restorable->to_revision},
          archive::Goal{.unix_seconds = status.restorable->to_unix_seconds - 1}}) {
      const auto values = RestoreCurrent(goal);
      if (values.ok() && Had(history, *values, goal)) continue;
      violations_.push_back(fmt::format("revision {} is reported as restorable, but is not: {}",
                                        goal.revision.value_or(0), values.status().ToString()));
    }
  }

  Random random_;
  Vault vault_;
  Scene scene_;
  std::vector<Node*> live_;
  std::vector<Writes> histories_{1};  ///< the last one is the cluster's
  uint64_t written_ = 0;
  Violations violations_;
  std::string trace_;
};

/// KVORUM_BACKUP_SEEDS=1-200 runs other seeds.
TEST(BackupScenario, RestoresWhatWasOrFails) {
  const char* const given = std::getenv("KVORUM_BACKUP_SEEDS");
  const std::pair<std::string, std::string> seeds = absl::StrSplit(given == nullptr ? "1-6" : given, '-');
  uint64_t first = 0;
  uint64_t last = 0;
  ASSERT_TRUE(absl::SimpleAtoi(seeds.first, &first) && absl::SimpleAtoi(seeds.second, &last));
  for (uint64_t seed = first; seed <= last; ++seed)
    EXPECT_EQ(absl::StrJoin(BackupRun(seed).Play(), "\n"), "") << "seed " << seed;
}

}  // namespace
}  // namespace kvorum::sim
