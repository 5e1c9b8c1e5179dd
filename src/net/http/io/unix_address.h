#pragma once

#include <sys/socket.h>
#include <sys/un.h>

#include <cstddef>
#include <optional>
#include <string_view>

namespace kvorum::http {

struct UnixAddress {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  socklen_t size = 0;
  bool is_file = true;

  const sockaddr* data() const { return reinterpret_cast<const sockaddr*>(&address); }
};

/// As in Go, a leading '@' selects Linux's abstract namespace. Returns nullopt if `path` is empty or too
/// long.
inline std::optional<UnixAddress> UnixAddressOf(std::string_view path) {
  UnixAddress result;
  if (path.empty() || path.size() >= sizeof result.address.sun_path) return std::nullopt;
  path.copy(result.address.sun_path, path.size());
  result.is_file = path[0] != '@';
  if (!result.is_file) result.address.sun_path[0] = '\0';
  // A file name is NUL-terminated, and an abstract name is not.
  result.size =
      static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size() + (result.is_file ? 1 : 0));
  return result;
}

}  // namespace kvorum::http
