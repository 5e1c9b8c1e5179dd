#include "server/server.h"

#include <filesystem>
#include <iterator>

#include "absl/synchronization/notification.h"
#include "base/testing/temp_directory.h"
#include "gtest/gtest.h"
#include "node/member/testing/read_now.h"

namespace kvorum::server {
namespace {

constexpr absl::Duration kWaitLimit = absl::Seconds(60);

std::ptrdiff_t OpenDescriptors() {
  return std::distance(std::filesystem::directory_iterator("/proc/self/fd"), {});
}

/// A member whose ports are Unix sockets in its own directory.
class ServerTest : public ::testing::Test {
 protected:
  ServerTest() {
    const std::string peer = "unix://" + directory_.path() + "/peer:1";
    const std::string client = "unix://" + directory_.path() + "/client:1";
    const std::vector<std::string> flags = {"--data-dir=" + directory_.path() + "/data",
                                            "--listen-peer-urls=" + peer,
                                            "--initial-cluster=default=" + peer,
                                            "--initial-advertise-peer-urls=" + peer,
                                            "--listen-client-urls=" + client,
                                            "--advertise-client-urls=" + client};
    const config::Loaded loaded =
        config::Load(config::ParseCommandLine(flags).value(), {.default_host = [] { return ""; }});
    EXPECT_TRUE(loaded.status.ok()) << loaded.status;
    config_ = loaded.config;
  }

  absl::StatusOr<std::unique_ptr<Server>> Open() {
    return Server::Open(config_, {.logger = &logger_,
                                  .on_removed = [] { ADD_FAILURE() << "removed"; },
                                  .on_fatal = [](const absl::Status& status) { ADD_FAILURE() << status; }});
  }
  /// Opens the server, writes a key, and closes the server. Returns the number of keys after the write.
  int64_t RunOnce(const std::string& key) {
    const std::unique_ptr<Server> server = Open().value();
    absl::Notification ready;
    server->Start([&ready] { ready.Notify(); });
    EXPECT_TRUE(ready.WaitForNotificationWithTimeout(kWaitLimit));
    etcdserverpb::PutRequest put;
    put.set_key(key);
    absl::Notification written;
    server->member().writes().Propose({apply::RequestKind::kPut, put.SerializeAsString()}, {},
                                      MonotonicTime::max(),
                                      [&written](const apply::Result&) { written.Notify(); });
    EXPECT_TRUE(written.WaitForNotificationWithTimeout(kWaitLimit));
    const int64_t keys = member::ReadNow(server->member(), {.key = "a", .range_end = "z"}).count();
    server->Close();
    return keys;
  }

  testing::TempDirectory directory_;
  config::Config config_;
  JsonLogger logger_{{}, {}};
};

TEST_F(ServerTest, OpensAgainInTheSameProcessAndLeavesNothingBehind) {
  EXPECT_EQ(RunOnce("a"), 1);
  const std::ptrdiff_t descriptors = OpenDescriptors();
  EXPECT_EQ(RunOnce("b"), 2);
  EXPECT_EQ(RunOnce("c"), 3);
  EXPECT_EQ(OpenDescriptors(), descriptors);
}

TEST_F(ServerTest, OpensAfterAnOpenThatFailedHalfWay) {
  EXPECT_EQ(RunOnce("a"), 1);
  config_.archive = "nonsense://archive";
  EXPECT_FALSE(Open().ok());
  config_.archive.clear();
  EXPECT_EQ(RunOnce("b"), 2);
}

TEST_F(ServerTest, ClosesBeforeItIsReady) {
  for (int i = 0; i < 5; ++i) {
    const std::unique_ptr<Server> server = Open().value();
    server->Start([] {});
    server->Close();
  }
  EXPECT_EQ(RunOnce("a"), 1);
}

}  // namespace
}  // namespace kvorum::server
