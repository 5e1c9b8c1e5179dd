#include "cmd/kvorumctl/leaving_sign.h"

#include <arpa/inet.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>

#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

/// The chart's network policy opens it.
constexpr uint16_t kPort = 2382;

}  // namespace

absl::StatusOr<LeavingSign> LeavingSign::Raise() {
  KVORUM_ASSIGN_OR_RETURN(http::Listener listener,
                          http::Listener::Open(fmt::format("http://0.0.0.0:{}", kPort), {}));
  return LeavingSign(std::move(listener));
}

bool LeavingSign::MayBeRaisedAt(const std::string& address) {
  sockaddr_in to{};
  to.sin_family = AF_INET;
  to.sin_port = htons(kPort);
  if (inet_pton(AF_INET, address.c_str(), &to.sin_addr) != 1) return true;
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return true;
  const timeval timeout{.tv_sec = 1, .tv_usec = 0};
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  const bool is_refused =
      connect(fd, reinterpret_cast<const sockaddr*>(&to), sizeof to) != 0 && errno == ECONNREFUSED;
  close(fd);
  return !is_refused;
}

absl::Status LeavingSign::Keep() const {
  const pid_t child = fork();
  if (child < 0) return absl::ErrnoToStatus(errno, "fork");
  if (child > 0) return absl::OkStatus();
  // The runtime waits until nobody has the hook's output any more.
  for (const int fd : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (fd != listener_.fd()) close(fd);
  }
  while (true) pause();
}

}  // namespace kvorum::ctl
