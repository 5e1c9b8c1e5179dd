#include "cmd/kvorum/watchdog.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstring>

#include "absl/synchronization/notification.h"
#include "base/thread_executor.h"

namespace kvorum::cmd {
namespace {

/// The notification socket of a service manager.
class Manager {
 public:
  Manager() : name_("kvorum-watchdog-" + std::to_string(getpid())), fd_(socket(AF_UNIX, SOCK_DGRAM, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path + 1, name_.data(), name_.size());  // the abstract name space
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name_.size());
    EXPECT_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&address), size), 0);
    setenv("NOTIFY_SOCKET", ("@" + name_).c_str(), 1);
  }
  ~Manager() {
    close(fd_);
    for (const char* name : {"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"}) unsetenv(name);
  }

  std::string Next(int flags = 0) const {
    char text[32] = {};
    return recv(fd_, text, sizeof(text) - 1, flags) < 0 ? "" : text;
  }

 private:
  const std::string name_;
  const int fd_;
};

TEST(CmdWatchdog, SendsUntilAnExecutorHangs) {
  const Manager manager;
  setenv("WATCHDOG_USEC", "3000", 1);
  absl::Notification go_on;
  std::unique_ptr<Watchdog> watchdog;  // outlives the executors
  {
    ThreadExecutor first("first");
    ThreadExecutor second("second");
    watchdog = std::make_unique<Watchdog>(std::vector<Executor*>{&first, &second});
    watchdog->Start();
    EXPECT_EQ(manager.Next(), "WATCHDOG=1");
    EXPECT_EQ(manager.Next(), "WATCHDOG=1");
    absl::Notification hangs;
    second.Post([&] {
      hangs.Notify();
      go_on.WaitForNotification();
    });
    hangs.WaitForNotification();
    absl::Notification drained;
    // After two more tasks on the first executor, any pending message has been sent.
    first.Post([&] { first.Post([&] { drained.Notify(); }); });
    drained.WaitForNotification();
    while (!manager.Next(MSG_DONTWAIT).empty()) {
    }
    absl::Notification later;
    first.PostAfter(std::chrono::milliseconds(20), [&] { later.Notify(); });
    later.WaitForNotification();
    EXPECT_EQ(manager.Next(MSG_DONTWAIT), "");
    go_on.Notify();
    EXPECT_EQ(manager.Next(), "WATCHDOG=1");
  }
}

TEST(CmdWatchdog, IsForTheProcessThatIsAsked) {
  const Manager manager;
  EXPECT_EQ(Watchdog::Timeout().count(), 0);
  setenv("WATCHDOG_USEC", "30000000", 1);
  EXPECT_EQ(Watchdog::Timeout(), std::chrono::seconds(30));
  setenv("WATCHDOG_PID", "1", 1);
  EXPECT_EQ(Watchdog::Timeout().count(), 0);
  setenv("WATCHDOG_PID", std::to_string(getpid()).c_str(), 1);
  EXPECT_EQ(Watchdog::Timeout(), std::chrono::seconds(30));
  setenv("WATCHDOG_USEC", "soon", 1);
  EXPECT_EQ(Watchdog::Timeout().count(), 0);
}

}  // namespace
}  // namespace kvorum::cmd
