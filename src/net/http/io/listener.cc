#include "net/http/io/listener.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <optional>

#include "fmt/format.h"
#include "net/http/io/tcp_address.h"
#include "net/http/io/unix_address.h"
#include "net/http/text.h"

namespace kvorum::http {

namespace {

constexpr int kBacklog = 4096;  // the system cuts it to net.core.somaxconn

absl::Status Failed(std::string_view network, std::string_view address, std::string_view step, int error) {
  const std::string text = fmt::format("listen {} {}: {}: {}", network, address, step, ErrnoText(error));
  return error == EADDRINUSE ? absl::AlreadyExistsError(text) : absl::FailedPreconditionError(text);
}

std::string BoundAddress(int fd) {
  sockaddr_storage address{};
  socklen_t length = sizeof address;
  getsockname(fd, reinterpret_cast<sockaddr*>(&address), &length);
  return AddressText(address);
}

/// What a socket is bound to.
struct BindAddress {
  sockaddr_storage address{};
  socklen_t size = 0;
  bool every = false;  ///< of the machine's addresses, of IPv4 as well
};

BindAddress AddressOf(const void* address, socklen_t size) {
  BindAddress result{.size = size};
  std::memcpy(&result.address, address, size);
  return result;
}

/// Every address of the machine for "0.0.0.0", "::" and nothing, as Go has it; else the one of that name,
/// IPv4 first.
absl::StatusOr<BindAddress> BindAddressOf(const std::string& host, uint16_t port) {
  if (host.empty() || host == "0.0.0.0" || host == "::") {
    const sockaddr_in6 any{.sin6_family = AF_INET6, .sin6_port = htons(port)};
    BindAddress result = AddressOf(&any, sizeof any);
    result.every = true;
    return result;
  }
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), fmt::format_int(port).c_str(), &hints, &found) != 0) {
    return absl::FailedPreconditionError(fmt::format("listen tcp: lookup {}: no such host", host));
  }
  const addrinfo* chosen = found;
  while (chosen != nullptr && chosen->ai_family != AF_INET) chosen = chosen->ai_next;
  if (chosen == nullptr) chosen = found;
  const BindAddress result = AddressOf(chosen->ai_addr, chosen->ai_addrlen);
  freeaddrinfo(found);
  return result;
}

struct Bound {
  int fd = -1;
  // Where there is none.
  int error = 0;
  std::string_view step = {};
};

Bound BindTcp(const BindAddress& to, bool reuse_port) {
  const int fd = ::socket(to.address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return {.error = errno, .step = "socket"};
  const int on = 1;
  const int off = 0;
  // As in Go; it only lets a port in TIME_WAIT be used.
  setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
  if (reuse_port) setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &on, sizeof on);
  if (to.every && to.address.ss_family == AF_INET6) {
    setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
  }
  std::string_view step = "bind";
  if (::bind(fd, reinterpret_cast<const sockaddr*>(&to.address), to.size) == 0) {
    step = "listen";
    if (::listen(fd, kBacklog) == 0) return {.fd = fd};
  }
  const int error = errno;
  ::close(fd);
  return {.error = error, .step = step};
}

bool IsWithoutIpv6(int error) { return error == EAFNOSUPPORT || error == EADDRNOTAVAIL; }

/// True when nobody accepts connections there any more.
bool IsStaleSocket(const UnixAddress& address) {
  struct stat info;
  if (!address.is_file || ::lstat(address.address.sun_path, &info) != 0 || !S_ISSOCK(info.st_mode))
    return false;
  const int probe = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (probe < 0) return false;
  const int result = ::connect(probe, address.data(), address.size);
  const bool refused = result != 0 && errno == ECONNREFUSED;
  ::close(probe);
  return refused;
}

}  // namespace

std::string ErrnoText(int error) {
  std::string text = std::strerror(error);
  if (text.size() > 1 && text[1] >= 'a' && text[1] <= 'z') text[0] = LowerCase(text[0]);
  return text;
}

absl::StatusOr<Listener> Listener::Open(std::string_view url, const ServerOptions& options) {
  const bool secure = url.starts_with("https://") || url.starts_with("unixs://");
  if (secure && options.tls == nullptr) {
    return absl::InvalidArgumentError(fmt::format("cannot listen on {}: there is no certificate", url));
  }
  if (ConsumePrefix(&url, secure ? "unixs://" : "unix://")) return OpenUnix(std::string(url), secure);
  if (ConsumePrefix(&url, secure ? "https://" : "http://"))
    return OpenTcp(url.substr(0, url.find('/')), options, secure);
  return absl::InvalidArgumentError(fmt::format("cannot listen on {}: unknown scheme", url));
}

absl::StatusOr<Listener> Listener::OpenTcp(std::string_view host_port, const ServerOptions& options,
                                           bool secure) {
  const size_t colon = host_port.rfind(':');
  uint64_t port = 0;
  if (colon == std::string_view::npos) {
    return absl::InvalidArgumentError(
        fmt::format("listen tcp: address {}: missing port in address", host_port));
  }
  if (!ParseDecimal(host_port.substr(colon + 1), &port) || port > 65535) {
    return absl::InvalidArgumentError(
        fmt::format("listen tcp: address {}: invalid port", host_port.substr(colon + 1)));
  }
  std::string host(host_port.substr(0, colon));
  if (host.size() >= 2 && host.front() == '[' && host.back() == ']') host = host.substr(1, host.size() - 2);

  const absl::StatusOr<BindAddress> address = BindAddressOf(host, static_cast<uint16_t>(port));
  if (!address.ok()) return address.status();
  Bound bound = BindTcp(*address, options.reuse_port);
  // A machine without IPv6.
  if (bound.fd < 0 && address->every && host != "::" && IsWithoutIpv6(bound.error)) {
    const sockaddr_in any{.sin_family = AF_INET, .sin_port = htons(static_cast<uint16_t>(port))};
    bound = BindTcp(AddressOf(&any, sizeof any), options.reuse_port);
  }
  if (bound.fd < 0) return Failed("tcp", host_port, bound.step, bound.error);
  return Listener(bound.fd, BoundAddress(bound.fd), "", secure);
}

absl::StatusOr<Listener> Listener::OpenUnix(std::string path, bool secure) {
  const std::optional<UnixAddress> address = UnixAddressOf(path);
  if (!address) return Failed("unix", path, "bind", EINVAL);
  const int fd = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return Failed("unix", path, "socket", errno);
  const auto bind = [&] { return ::bind(fd, address->data(), address->size) == 0 ? 0 : errno; };
  int error = bind();
  if (error == EADDRINUSE && IsStaleSocket(*address)) {
    ::unlink(path.c_str());
    error = bind();
  }
  std::string_view step = "bind";
  if (error == 0 && ::listen(fd, kBacklog) != 0) {
    error = errno;
    step = "listen";
  }
  if (error != 0) {
    ::close(fd);
    return Failed("unix", path, step, error);
  }
  return Listener(fd, path, address->is_file ? path : "", secure);
}

Listener::Listener(Listener&& other) noexcept
    : fd_(std::exchange(other.fd_, -1)),
      address_(std::move(other.address_)),
      path_(std::exchange(other.path_, std::string())),
      secure_(other.secure_) {}

Listener::~Listener() {
  if (fd_ >= 0) ::close(fd_);
  if (!path_.empty()) ::unlink(path_.c_str());
}

}  // namespace kvorum::http
