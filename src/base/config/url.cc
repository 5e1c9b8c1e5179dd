#include "base/config/url.h"

#include <arpa/inet.h>

#include <set>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "base/arguments.h"
#include "base/percent.h"
#include "base/status.h"
#include "base/text.h"
#include "base/url_parts.h"
#include "fmt/format.h"

namespace kvorum::config {
namespace {

bool IsIp(const std::string& host) {
  in6_addr address;
  return inet_pton(AF_INET, host.c_str(), &address) == 1 || inet_pton(AF_INET6, host.c_str(), &address) == 1;
}

absl::StatusOr<Url> ParseMemberUrl(std::string_view text) {
  KVORUM_ASSIGN_OR_RETURN(const UrlParts parts, SplitUrl(text));
  Url url{.scheme = parts.scheme,
          .host = std::string(parts.authority),
          .path = std::string(parts.target.substr(0, parts.target.find('?')))};
  // Members of etcd must be able to parse the URL. The only escape in a host starts the zone of an address.
  const size_t zone = url.host.starts_with('[') ? url.host.find("%25") : std::string::npos;
  if (url.host.find('%') != zone || url.host.rfind('%') != zone || !PercentDecode(url.path))
    return InvalidUrl(text, "malformed percent escape");
  if (url.IsSocket()) return url;
  std::string host;
  std::string port;
  if (!SplitHostPort(url.host, &host, &port)) {
    return absl::InvalidArgumentError(
        fmt::format("URL address does not have the form \"host:port\": {}", text));
  }
  if (!url.path.empty()) {
    return absl::InvalidArgumentError(fmt::format("URL must not contain a path: {}", text));
  }
  return url;
}

}  // namespace

std::string Url::Hostname() const {
  std::string name;
  std::string port;
  return SplitHostPort(host, &name, &port) ? name : host;
}

std::string Url::Port() const {
  std::string name;
  std::string port;
  return SplitHostPort(host, &name, &port) ? port : "";
}

bool SplitHostPort(std::string_view text, std::string* host, std::string* port) {
  const size_t colon = text.rfind(':');
  if (colon == std::string_view::npos) return false;
  std::string_view name = text.substr(0, colon);
  if (name.starts_with('[')) {
    if (!name.ends_with(']')) return false;
    name = name.substr(1, name.size() - 2);
  } else if (name.find(':') != std::string_view::npos) {
    return false;  // too many colons
  }
  if (name.find_first_of("[]") != std::string_view::npos) return false;
  *host = name;
  *port = text.substr(colon + 1);
  return true;
}

absl::StatusOr<Url> ParseUrl(std::string_view text) { return ParseMemberUrl(StripWhitespace(text)); }

absl::StatusOr<std::vector<Url>> ParseUrls(std::string_view text) {
  std::set<Url> urls;
  for (const absl::string_view item : absl::StrSplit(std::string(text), ',')) {
    KVORUM_ASSIGN_OR_RETURN(Url url, ParseUrl({item.data(), item.size()}));
    urls.insert(std::move(url));
  }
  return std::vector<Url>(urls.begin(), urls.end());
}

std::string UrlAdvice(std::string_view text) {
  for (const std::string& item : SplitList(text)) {
    const std::string_view url = StripWhitespace(std::string_view(item).substr(item.find('=') + 1));
    if (item.find_first_of("\"'") != std::string_view::npos) return "; the quotes are part of the value";
    const bool has_scheme = url.find("://") != std::string_view::npos || url.starts_with("unix");
    if (!url.empty() && !has_scheme) return "; a URL begins with http:// or https://";
  }
  return "";
}

std::vector<std::string> Texts(const std::vector<Url>& urls) {
  std::vector<std::string> texts;
  for (const Url& url : urls) texts.push_back(url.Text());
  return texts;
}

std::string JoinUrls(const std::vector<Url>& urls) { return absl::StrJoin(Texts(urls), ","); }

absl::Status CheckBindUrls(const std::vector<Url>& urls) {
  for (const Url& url : urls) {
    if (url.IsSocket()) continue;
    const std::string host = url.Hostname();
    if (host != "localhost" && !IsIp(host)) {
      return absl::InvalidArgumentError(fmt::format("expected IP in URL for binding ({})", url.Text()));
    }
  }
  return absl::OkStatus();
}

absl::Status CheckHostUrls(const std::vector<Url>& urls) {
  for (const Url& url : urls) {
    if (!url.IsSocket() && url.Hostname().empty()) {
      return absl::InvalidArgumentError(fmt::format("unexpected empty host ({})", url.Text()));
    }
  }
  return absl::OkStatus();
}

}  // namespace kvorum::config
