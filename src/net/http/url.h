#pragma once

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace kvorum::http {

/// Where a request to another server goes.
struct HttpUrl {
  std::string host;       ///< a name or an address, without brackets
  std::string port;       ///< decimal; 80, or 443, where the URL has none
  std::string socket;     ///< the path of a Unix socket; then host and port say nothing of where it is
  std::string authority;  ///< as the URL has it: the Host header
  std::string target;     ///< path and query; at least "/"
  bool secure = false;    ///< the scheme is https or unixs
};

/// Takes "http://host:port/path?query" apart, or "https://…". `below` goes behind its path. A URL of a Unix
/// socket is all the socket's path ("unix:///run/a.sock", and "unix://localhost:2380" as etcd's members have
/// it), and `below` the request's. Errors: InvalidArgument.
absl::StatusOr<HttpUrl> ParseHttpUrl(std::string_view url, std::string_view below = {});

}  // namespace kvorum::http
