#include "net/http/browser.h"

#include "net/http/text.h"

namespace kvorum::http {
namespace {

bool HasBrowserAgent(const Request& request) {
  const std::string_view* const agent = request.Find("user-agent");
  return agent != nullptr && agent->starts_with("Mozilla/") && !agent->contains("PowerShell/");
}

/// WebSocket libraries send any Origin. A page can neither change the user agent of a WebSocket, nor add this
/// header to another request.
bool IsLibrarysWebSocket(const Request& request) {
  return request.Find("sec-websocket-key") != nullptr && !HasBrowserAgent(request);
}

bool HasSignOfBrowser(const Request& request) {
  if (IsLibrarysWebSocket(request)) return false;
  if (HasBrowserAgent(request) || request.Find("origin") != nullptr) return true;
  // Firefox lets a page change the user agent of a GET, and every browser the value of Accept-Language. A
  // browser sends Sec-Fetch-Mode only to https and localhost, and a page cannot add that header.
  return request.Find("accept-language") != nullptr && request.Find("sec-fetch-mode") == nullptr;
}

class BrowserFilter final : public Handler {
 public:
  explicit BrowserFilter(Handler* inner) : inner_(*inner) {}

  std::unique_ptr<RequestSink> Start(const Request& request, ResponseWriter& writer) override {
    if (!HasSignOfBrowser(request)) return inner_.Start(request, writer);
    writer.ReplyError(403, "This port does not serve web browsers.");
    return IgnoreBody();
  }

 private:
  Handler& inner_;
};

}  // namespace

bool IsFromBrowser(const Request& request) {
  const bool may_lack_origin = request.method == "GET" || request.method == "HEAD";
  return may_lack_origin ? HasSignOfBrowser(request) : request.Find("origin") != nullptr;
}

bool IsCrossOrigin(const Request& request) {
  const std::string_view* const origin = request.Find("origin");
  if (origin == nullptr || IsLibrarysWebSocket(request)) return false;
  // Only the browser can set this header, and a reverse proxy may have changed the host.
  const std::string_view* const site = request.Find("sec-fetch-site");
  if (site != nullptr && *site == "same-origin") return false;
  // The scheme is not compared, because a reverse proxy may have removed TLS.
  const size_t separator = origin->find("://");
  return separator == std::string_view::npos ||
         !EqualsIgnoreCase(origin->substr(separator + 3), request.authority);
}

std::string_view WithoutDefaultPort(std::string_view origin) {
  const std::string_view port = origin.starts_with("https:") ? ":443" : ":80";
  if (origin.ends_with(port)) origin.remove_suffix(port.size());
  return origin;
}

std::unique_ptr<Handler> NewBrowserFilter(Handler* inner) { return std::make_unique<BrowserFilter>(inner); }

}  // namespace kvorum::http
