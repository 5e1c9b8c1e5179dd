#include "server/routes.h"

#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>

#include "absl/functional/function_ref.h"

namespace kvorum::server {
namespace {

/// IPV6_PREFER_SRC_PUBLIC of RFC 5014. The kernel's header conflicts with those of the C library.
constexpr int kPreferLastingAddress = 2;

/// Calls `use` for each address of `host`, with a new datagram socket of that family.
void ForEachAddress(const std::string& host, const char* port,
                    absl::FunctionRef<void(int fd, const addrinfo&)> use) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_DGRAM;
  addrinfo* found = nullptr;
  if (getaddrinfo(host.c_str(), port, &hints, &found) != 0) return;
  for (const addrinfo* info = found; info != nullptr; info = info->ai_next) {
    const int fd = socket(info->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0) continue;
    use(fd, *info);
    close(fd);
  }
  freeaddrinfo(found);
}

}  // namespace

std::string DefaultHost() {
  // Documentation addresses: no route but the default one leads there.
  if (const std::vector<std::string> v4 = SourcesTowards("203.0.113.1"); !v4.empty()) return v4.front();
  const std::vector<std::string> v6 = SourcesTowards("2001:db8::1");
  return v6.empty() ? "" : "[" + v6.front() + "]";
}

bool IsLocalHost(const std::string& host) {
  bool is_local = false;
  ForEachAddress(host, "0", [&is_local](int fd, const addrinfo& info) {
    is_local = is_local || bind(fd, info.ai_addr, info.ai_addrlen) == 0;
  });
  return is_local;
}

std::vector<std::string> SourcesTowards(const std::string& host) {
  std::vector<std::string> sources;
  ForEachAddress(host, "9", [&sources](int fd, const addrinfo& info) {
    if (info.ai_family == AF_INET6)
      setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &kPreferLastingAddress, sizeof(int));
    sockaddr_storage own{};
    socklen_t size = sizeof(own);
    auto* const address = reinterpret_cast<sockaddr*>(&own);
    std::array<char, NI_MAXHOST> text{};
    if (connect(fd, info.ai_addr, info.ai_addrlen) == 0 && getsockname(fd, address, &size) == 0 &&
        getnameinfo(address, size, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST) == 0)
      sources.emplace_back(text.data());
  });
  return sources;
}

}  // namespace kvorum::server
