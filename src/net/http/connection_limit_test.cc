#include "net/http/connection_limit.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <vector>

#include "base/testing/manual_executor.h"

namespace kvorum::http {
namespace {

constexpr std::chrono::seconds kIdleAfter(10);

class FakeSocket final : public ByteStream {
 public:
  void Read(char*, size_t, std::shared_ptr<User>) override {}
  void WaitReadable(std::shared_ptr<User>) override {}
  ssize_t Write(const iovec*, int) override { return is_closed_ ? -1 : 0; }
  void WaitWritable(std::shared_ptr<User>) override {}
  void Close() override { is_closed_ = true; }
  void CloseWrite() override {}
  const std::string& remote() const override { return remote_; }

 private:
  bool is_closed_ = false;
  std::string remote_;
};

class ConnectionLimitTest : public ::testing::Test {
 protected:
  using Streams = std::vector<std::unique_ptr<ByteStream>>;

  /// The connections that were admitted.
  Streams Connect(const std::string& address, size_t count = 1) {
    Streams streams;
    for (size_t i = 0; i < count; ++i) {
      if (const auto slot = limit_->Admit(address, executor_).slot)
        streams.push_back(slot->Wrap(std::make_unique<FakeSocket>()));
      while (executor_.RunOne()) {
      }
    }
    return streams;
  }
  /// Counts as traffic.
  static bool IsOpen(const std::unique_ptr<ByteStream>& stream) { return stream->Write(nullptr, 0) == 0; }

  kvorum::testing::ManualClock clock_;
  kvorum::testing::ManualExecutor executor_{&clock_};
  std::shared_ptr<ConnectionLimit> limit_ = std::make_shared<ConnectionLimit>(100, kIdleAfter);
};

TEST_F(ConnectionLimitTest, AClosedConnectionFreesItsSlot) {
  const Streams first = Connect("a", 150);
  ASSERT_EQ(first.size(), 100u);
  first[0]->Close();
  EXPECT_EQ(Connect("a", 2).size(), 1u);
}

TEST_F(ConnectionLimitTest, BusyAddressesEndUpWithEqualShares) {
  const Streams modest = Connect("a", 10);
  const Streams greedy = Connect("b", 200);
  const Streams late = Connect("c", 200);
  EXPECT_EQ(std::ranges::count_if(modest, IsOpen), 10);
  EXPECT_EQ(std::ranges::count_if(greedy, IsOpen), 45);
  EXPECT_EQ(late.size(), 45u);
  EXPECT_TRUE(Connect("b").empty());
}

TEST_F(ConnectionLimitTest, AnAddressReplacesOnlyItsIdleConnections) {
  const Streams other = Connect("a");
  const Streams leaked = Connect("b", 99);
  clock_.Set(clock_.Now() + kIdleAfter);
  for (size_t i = 0; i < 90; ++i) ASSERT_TRUE(IsOpen(leaked[i]));
  const Streams newer = Connect("b", 20);
  EXPECT_EQ(newer.size(), 9u);
  EXPECT_TRUE(std::all_of(leaked.begin(), leaked.begin() + 90, IsOpen));
  EXPECT_TRUE(IsOpen(other[0]));
}

TEST_F(ConnectionLimitTest, FewConnectionsWaitToBeClosed) {
  const Streams leaked = Connect("a", 100);
  std::vector<std::shared_ptr<ConnectionLimit::Slot>> slots;
  while (const auto slot = limit_->Admit("b", executor_).slot) slots.push_back(slot);
  EXPECT_EQ(slots.size(), ConnectionLimit::kMaxClosing);
  EXPECT_TRUE(limit_->Admit("b", executor_).has_room_soon);
  while (executor_.RunOne()) {
  }
  EXPECT_NE(limit_->Admit("b", executor_).slot, nullptr);
}

}  // namespace
}  // namespace kvorum::http
