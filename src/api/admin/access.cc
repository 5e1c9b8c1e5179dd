#include "api/admin/access.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "net/http/browser.h"
#include "net/http/text.h"
#include "net/http/tls/certificate.h"

namespace kvorum::api_admin {
namespace {

bool Lists(const std::vector<std::string>& list, std::string_view item) {
  return std::ranges::any_of(
      list, [item](const std::string& entry) { return http::EqualsIgnoreCase(entry, item); });
}

/// The owner of a DNS domain cannot point such a name at this machine.
bool IsAddressOrLocalhost(std::string_view host) {
  return host == "localhost" || host.ends_with(".localhost") ||
         !http::AddressBytes(std::string(host)).empty();
}

/// These pages need no login and have no keys, so a GET of them needs no guess about the caller.
bool IsPublic(std::string_view path) {
  for (const std::string_view tree : {"/livez/", "/readyz/", "/v2/stats/", "/v2/members/"}) {
    if (path.starts_with(tree)) return path.find_first_of("/.%", tree.size()) == std::string_view::npos;
  }
  constexpr std::string_view kPages[] = {"/health",  "/livez",      "/readyz",     "/metrics",
                                         "/version", "/v2/members", "/v2/machines"};
  return std::ranges::contains(kPages, path);
}

bool IsWarningDue(std::atomic<MonotonicTime>& next) {
  constexpr std::chrono::seconds kWarningInterval(10);
  const MonotonicTime now = SystemClock().Now();
  MonotonicTime due = next.load();
  return now >= due && next.compare_exchange_strong(due, now + kWarningInterval);
}

std::string UnrecognizedHostText(std::string_view host) {
  return fmt::format(
      "\nThe request is for the host \"{}\", which is not an allowed name of this server.\n\nTo allow it, do "
      "one of the following:\n- Serve TLS: every HTTPS request is allowed.\n- Add the name to the allowed "
      "ones: --host-whitelist \"{}\"\n\nThis check prevents web pages from reaching the server by DNS "
      "rebinding (CVE-2018-5702).\n",
      host, host);
}

}  // namespace

AccessRules::AccessRules(Options options, Logger* logger) : options_(std::move(options)), logger_(*logger) {
  for (std::string& origin : options_.cors) origin = http::LowerCase(http::WithoutDefaultPort(origin));
}

bool AccessRules::Admit(const http::Request& request, http::ResponseWriter& writer) const {
  if (!IsHostAllowed(request)) {
    const std::string_view host = HostOf(request.authority);
    if (IsWarningDue(next_host_warning_))
      KVORUM_LOG(logger_, kWarn, "rejecting HTTP request to prevent DNS rebinding attacks", {"host", host});
    writer.ReplyError(421, UnrecognizedHostText(host));
    return false;
  }
  if (!http::IsCrossOrigin(request) || ListedOrigin(request)) return true;
  if (IsWarningDue(next_origin_warning_))
    KVORUM_LOG(logger_, kWarn, "rejecting HTTP request from an origin that --cors does not list",
               {"origin", *request.Find("origin")});
  writer.ReplyError(
      403, "The request comes from a page of another origin. To allow that origin, add it to --cors.");
  return false;
}

bool AccessRules::IsHostAllowed(const http::Request& request) const {
  // With TLS, the browser has checked the name. As in etcd, a list applies to all clients.
  if (request.secure) return true;
  const bool reads = request.method == "GET" || request.method == "HEAD";
  if (options_.host_whitelist.empty() && (!http::IsFromBrowser(request) || (reads && IsPublic(request.path))))
    return true;
  const std::string_view host = HostOf(request.authority);
  return Lists(options_.host_whitelist, "*") || Lists(options_.host_whitelist, host) ||
         Lists(options_.own_hosts, host) || IsAddressOrLocalhost(host);
}

std::optional<std::string_view> AccessRules::ListedOrigin(const http::Request& request) const {
  if (options_.cors.empty()) return std::nullopt;
  const std::string_view* const origin = request.Find("origin");
  for (const std::string& entry : options_.cors) {
    if (entry == "*" || (origin != nullptr && entry == http::WithoutDefaultPort(*origin))) return entry;
  }
  return std::nullopt;
}

void AccessRules::AddCorsHeaders(const http::Request& request, http::ResponseWriter& writer) const {
  const std::optional<std::string_view> origin = ListedOrigin(request);
  if (!origin) return;
  writer.AddHeader("access-control-allow-methods", "POST, GET, OPTIONS, PUT, DELETE");
  writer.AddHeader("access-control-allow-origin", *origin);
  writer.AddHeader("access-control-allow-headers", "accept, content-type, authorization");
}

std::string_view HostOf(std::string_view authority) {
  if (authority.starts_with('[')) {
    const size_t end = authority.find(']');
    if (end == std::string_view::npos) return authority;
    return authority.substr(1, end - 1);
  }
  const size_t colon = authority.find(':');
  // Two colons and no brackets: an address without a port.
  if (colon == std::string_view::npos || authority.find(':', colon + 1) != std::string_view::npos)
    return authority;
  return authority.substr(0, colon);
}

}  // namespace kvorum::api_admin
