#include "consensus/raft/message_check.h"

#include <utility>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::raft {
namespace {

Message Append() {
  Message message;
  message.type = MessageType::kApp;
  message.from = NodeId(1);
  message.to = NodeId(2);
  message.term = Term(5);
  message.log_term = Term(3);
  message.entries = {{.term = Term(4), .index = Index(1)}, {.term = Term(5), .index = Index(2)}};
  return message;
}

TEST(MessageCheck, NamesWhatNoMemberSends) {
  EXPECT_EQ(FindFlaw(Append()), "");
  const std::pair<void (*)(Message&), const char*> cases[] = {
      {[](Message& message) { message.from = kNoNode; }, "no sender"},
      {[](Message& message) { message.from = message.to; }, "from its receiver"},
      {[](Message& message) { message.term = Term(UINT64_MAX); }, "too large"},
      {[](Message& message) { message.term = Term(4); }, "out of order"},
      {[](Message& message) { message.log_term = Term(5); }, "out of order"},
      {[](Message& message) { message.type = MessageType::kHup; }, "local"},
  };
  for (const auto& [change, flaw] : cases) {
    Message message = Append();
    change(message);
    EXPECT_THAT(std::string(FindFlaw(message)), ::testing::HasSubstr(flaw));
  }
}

TEST(MessageCheck, OnlyAForwardedMessageMayLackATerm) {
  Message message = Append();
  message.term = Term(0);
  message.type = MessageType::kProp;
  EXPECT_EQ(FindFlaw(message), "");
  message.type = MessageType::kHeartbeat;
  EXPECT_NE(FindFlaw(message), "");
}

}  // namespace
}  // namespace kvorum::raft
