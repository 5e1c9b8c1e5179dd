#include "node/member/last_write.h"

#include <utility>
#include <vector>

#include "base/random.h"
#include "gtest/gtest.h"
#include "store/apply/control_entry.h"
#include "store/apply/entry_view.h"
#include "store/apply/testing/entries.h"

namespace kvorum::member {
namespace {

TEST(LastWrite, IsTheLastEntryThatIsAWriteOrWasNotApplied) {
  using apply::RequestEntry;
  using enum apply::RequestKind;
  const std::vector<std::pair<raft::Entry, bool>> is_write = {
      {{}, false},
      {RequestEntry(kAuthenticate, ""), false},
      {RequestEntry(kAuthUserList, ""), false},
      {RequestEntry(kClusterMemberAttrSet, apply::AttributesBody(MemberId(1), "m1")), false},
      {RequestEntry(kLeaseCheckpoint, apply::EncodeControl(apply::DigestRequest())), false},
      {RequestEntry(kLeaseCheckpoint, apply::EncodeControl(settings::Settings{
                                          .values = {{std::string(settings::kArchive), {.number = 1}}}})),
       true},
      {RequestEntry(kPut, ""), true},
      {RequestEntry(kLeaseGrant, ""), true},
      {RequestEntry(kAuthUserAdd, ""), true},
      {apply::ChangeEntry({.node_id = raft::NodeId(1)}), true},
  };
  Random random(1);
  LastWrite last_write;
  uint64_t expected = 0;
  for (uint64_t index = 1; index <= 2000; ++index) {
    auto [entry, writes] = is_write[random.Below(is_write.size())];
    entry.index = raft::Index(index);
    const bool is_in_snapshot = random.OneIn(1, 10);
    if (!is_in_snapshot)
      last_write.OnApplied(entry, apply::ParseEntry(entry.data.view()).value_or(apply::EntryView()).kind);
    if (writes || is_in_snapshot) expected = index;
    ASSERT_EQ(last_write.IndexUpTo(index), expected) << index;
    ASSERT_EQ(last_write.IndexUpTo(index + 3), index + 3) << index;
  }
}

}  // namespace
}  // namespace kvorum::member
