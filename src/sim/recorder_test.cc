#include "sim/recorder.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/check/member_checker.h"

namespace kvorum::sim {
namespace {

using raft::Index;
using raft::MessageType;
using raft::NodeId;
using raft::Term;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

/// Member 1 follows. The leader of each term is the member with that number.
class RecorderTest : public ::testing::Test {
 protected:
  static constexpr MemberId kFollower{1};

  RecorderTest() {
    for (const uint64_t member : {1, 2, 3}) recorder_.Started(MemberId(member), raft::MemoryStorage(), 0, 0);
  }

  /// Entries of `term`, from index 1.
  static std::vector<raft::Entry> Entries(uint64_t term, uint64_t count) {
    std::vector<raft::Entry> entries(count);
    for (uint64_t i = 0; i < count; ++i) entries[i] = {.term = Term(term), .index = Index(i + 1)};
    return entries;
  }

  void Store(MemberId member, const raft::HardState& state, std::vector<raft::Entry> entries) {
    recorder_.Handed(member, {.hard_state = state, .entries = std::move(entries)});
    recorder_.Synced(member, 1);
  }

  void LeaderSends(uint64_t term, uint64_t count) {
    Store(MemberId(term), {.term = Term(term), .vote = NodeId(term)}, Entries(term, count));
    recorder_.Sent({.type = MessageType::kApp,
                    .to = NodeId(1),
                    .from = NodeId(term),
                    .term = Term(term),
                    .entries = Entries(term, count)});
  }

  void Acknowledge(uint64_t term, uint64_t index) {
    recorder_.Sent({.type = MessageType::kAppResp,
                    .to = NodeId(term),
                    .from = NodeId(1),
                    .term = Term(term),
                    .index = Index(index)});
  }

  History history_;
  Recorder recorder_{&history_};
};

TEST_F(RecorderTest, SeesEntriesThatWereReplacedBeforeAnyWrite) {
  LeaderSends(2, 2);
  LeaderSends(3, 1);
  Store(kFollower, {.term = Term(3)}, Entries(3, 1));
  Acknowledge(2, 2);
  EXPECT_THAT(CheckMembers(history_), IsEmpty());
}

TEST_F(RecorderTest, ALaterTermAloneReplacesNothing) {
  LeaderSends(2, 2);
  Store(kFollower, {.term = Term(3)}, Entries(2, 1));
  Acknowledge(2, 2);
  EXPECT_THAT(CheckMembers(history_), ElementsAre(HasSubstr("told that it has entry 2 in term 2")));
}

}  // namespace
}  // namespace kvorum::sim
