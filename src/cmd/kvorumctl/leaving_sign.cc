#include "cmd/kvorumctl/leaving_sign.h"

#include <netdb.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <memory>

#include "base/status.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

/// The chart's network policy opens it.
constexpr const char* kPort = "2382";

}  // namespace

absl::StatusOr<LeavingSign> LeavingSign::Raise() {
  KVORUM_ASSIGN_OR_RETURN(http::Listener listener,
                          http::Listener::Open(fmt::format("http://0.0.0.0:{}", kPort), {}));
  return LeavingSign(std::move(listener));
}

bool LeavingSign::MayBeRaisedAt(const std::string& address) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* to = nullptr;
  if (getaddrinfo(address.c_str(), kPort, &hints, &to) != 0) return true;
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> owner(to, &freeaddrinfo);
  const int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return true;
  const timeval timeout{.tv_sec = 1, .tv_usec = 0};
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
  const bool is_refused = connect(fd, to->ai_addr, to->ai_addrlen) != 0 && errno == ECONNREFUSED;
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
