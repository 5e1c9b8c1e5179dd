#include "net/http/url.h"

#include "base/status.h"
#include "base/url_parts.h"
#include "net/http/text.h"

namespace kvorum::http {

namespace {

/// REQUIRES: `path` is behind "unix://" or "unixs://"
HttpUrl SocketUrl(std::string_view path, std::string_view below, bool secure) {
  HttpUrl parsed;
  // In the form of host and port, as etcd's members have it.
  const size_t colon = path.find(':');
  const bool has_host =
      colon != std::string_view::npos && colon > 0 && path.find('/') == std::string_view::npos;
  parsed.host = has_host ? path.substr(0, colon) : "localhost";
  parsed.authority = parsed.host;
  parsed.socket = path;
  parsed.target = below.empty() ? "/" : below;
  parsed.secure = secure;
  return parsed;
}

}  // namespace

absl::StatusOr<HttpUrl> ParseHttpUrl(std::string_view url, std::string_view below) {
  KVORUM_ASSIGN_OR_RETURN(const UrlParts parts, SplitUrl(url));
  if (url.find(' ') != std::string_view::npos) return InvalidUrl(url, "spaces are not allowed");
  const bool is_secure = parts.scheme.ends_with('s');
  if (parts.IsSocket()) {
    if (parts.location.empty()) return InvalidUrl(url, "the path of the socket is missing");
    return SocketUrl(parts.location, below, is_secure);
  }
  if (parts.has_user) return InvalidUrl(url, "user information is not allowed");
  if (parts.host.empty()) return InvalidUrl(url, "the host is missing");
  HttpUrl parsed;
  parsed.secure = is_secure;
  parsed.host = parts.host;
  parsed.port = is_secure ? "443" : "80";
  if (!parts.port.empty()) parsed.port = parts.port;
  if (uint64_t port = 0; !ParseDecimal(parsed.port, &port) || port > UINT16_MAX)
    return InvalidUrl(url, "the port is too large");
  parsed.authority = parts.authority;
  parsed.target = parts.target.substr(0, parts.target.find('#'));
  parsed.target += below;
  if (!parsed.target.starts_with('/')) parsed.target.insert(0, "/");
  return parsed;
}

}  // namespace kvorum::http
