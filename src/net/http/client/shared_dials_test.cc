#include <gtest/gtest.h>

#include <atomic>
#include <optional>

#include "absl/synchronization/blocking_counter.h"
#include "net/http/client/client.h"
#include "net/http/io/system_loop.h"
#include "net/http/server.h"
#include "net/http/testing/session_driver.h"

namespace kvorum::http {
namespace {

constexpr std::chrono::seconds kLong(30);

/// The server has a port from the start, but answers no handshake until the test starts the server.
class SharedDialsTest : public ::testing::Test {
 protected:
  static TlsOptions Secret(std::string secret) {
    return {.secrets = {std::move(secret)}, .is_required = std::make_shared<std::atomic<bool>>(true)};
  }

  /// Makes the calls at once, and returns how many succeeded.
  int Call(int count, std::chrono::nanoseconds limit, const std::string& lane = "") {
    std::atomic<int> succeeded = 0;
    absl::BlockingCounter ended(count);
    for (int i = 0; i < count; ++i) {
      client_.Call({.url = url_, .lane = lane}, SystemClock().Now() + limit,
                   [&](const absl::StatusOr<ClientResponse>& response) {
                     succeeded += response.ok() ? 1 : 0;
                     ended.DecrementCount();
                   });
    }
    ended.Wait();
    return succeeded;
  }

  /// Counts the handshakes that the server has rejected.
  struct CountingLogger final : Logger {
    bool Enabled(LogLevel) const override { return true; }
    void Write(LogLevel, const char*, int, std::string_view, std::initializer_list<LogField>) override {
      ++lines;
    }
    std::atomic<int> lines = 0;
  };

  TestHandler handler_;
  CountingLogger log_;
  LoopGroup loops_{1};
  std::optional<Server> server_{
      std::in_place, &loops_,
      ServerOptions{
          .handler = &handler_, .logger = &log_, .tls = TlsContext::ForServer(Secret("s")).value()}};
  const std::string url_ = "http://" + server_->Listen({"http://127.0.0.1:0"}).value() + "/hello";
  SystemLoop loop_{"client"};
  Client client_{&loop_,
                 {.max_idle_connections = 1000,
                  .tls = TlsContext::ForClient(Secret("s")).value(),
                  .shares_handshakes = true}};
};

TEST_F(SharedDialsTest, RetriesShareOneHandshakeThatOutlivesThem) {
  for (int round = 0; round < 5; ++round) EXPECT_EQ(Call(10, std::chrono::milliseconds(5)), 0);
  server_->Start();
  EXPECT_EQ(Call(1, kLong), 1);
  EXPECT_EQ(server_->connection_count(), 1u);
  EXPECT_EQ(log_.lines, 0);
}

TEST_F(SharedDialsTest, AnErrorReachesEveryRequest) {
  server_.reset();
  EXPECT_EQ(Call(20, std::chrono::hours(1)), 0);
}

TEST_F(SharedDialsTest, ALaneUsesFewConnections) {
  server_->Start();
  EXPECT_EQ(Call(500, kLong, "lane"), 500);
  // One more handshake may have been under way when its request got another connection.
  EXPECT_LE(server_->connection_count(), kMaxCallsPerLane + 1);
}

}  // namespace
}  // namespace kvorum::http
