#include "sim/storage/odd_entries.h"

#include <optional>
#include <set>
#include <string>

#include "gtest/gtest.h"
#include "node/member/inspect.h"
#include "node/member/testing/world.h"
#include "rapidcheck/gtest.h"
#include "store/apply/entry_view.h"

namespace kvorum::sim {
namespace {

using member::World;

/// The state that clients can observe.
std::string StateOf(World& world) {
  member::Member& member = world.member();
  std::string state = std::to_string(member::Inspect::Store(member).Hash(0)->hash) + "@" +
                      std::to_string(member.current_revision());
  for (const apply::Alarm& alarm : member.alarms()) state += " !" + std::to_string(alarm.member.value());
  std::set<int64_t> leases;  // they are listed by their remaining time, which a restart changes
  for (const LeaseId lease : member.lessor().List()) leases.insert(lease.value());
  for (const int64_t lease : leases) state += " L" + std::to_string(lease);
  const auth::Store& auth = member.auth();
  state += " auth" + std::to_string(auth.revision()) + (auth.enabled() ? "+" : "-");
  for (const std::string& name : auth.UserNames()) state += auth::Encode(*auth.FindUser(name)).view();
  for (const std::string& name : auth.RoleNames()) state += auth::Encode(*auth.FindRole(name)).view();
  return state + std::to_string(member.cluster().members().size()) + member.cluster().version();
}

// No entry stops a member, and a replay produces the same state.
RC_GTEST_PROP(SimOddEntries, StopNoMember, ()) {
  Random random(*rc::gen::arbitrary<uint64_t>());
  OddEntries entries(&random);
  World world;
  RC_ASSERT(world.Start().ok());
  const bool commits = random.OneIn(1, 2);
  for (int i = 0; i < 60; ++i) {
    const std::string data = random.OneIn(1, 3) ? entries.Broken() : entries.Request();
    const raft::Entry entry{.data = Bytes::Copy(data)};
    // A mutated entry may look like one from a newer release, which is allowed to stop the member.
    if (!apply::CheckKnown(entry).ok()) continue;
    const std::optional<apply::EntryView> view = apply::ParseEntry(data);
    const bool has_id = view && view->id != apply::RequestId(0);
    std::optional<apply::Result> result;
    const apply::RequestId id = has_id ? view->id : apply::RequestId(1);
    member::Proposal proposal{.id = id,
                              .entry = Bytes::Copy(data),
                              .deadline = MonotonicTime::max(),
                              .done = [&result](apply::Result got) { result = std::move(got); }};
    world.member().writes().ProposeAll(std::span(&proposal, 1));
    world.Settle();
    RC_ASSERT(world.fatal().ok());
    if (has_id && view->kind != apply::kV2Kind) RC_ASSERT(result.has_value());
  }
  if (commits) world.backend().CommitNow();
  const std::string before = StateOf(world);
  world.Crash();
  RC_ASSERT(world.Start().ok());
  RC_ASSERT(StateOf(world) == before);
}

}  // namespace
}  // namespace kvorum::sim
