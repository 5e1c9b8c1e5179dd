#pragma once

#include <memory>
#include <string_view>

#include "net/http/handler.h"

namespace kvorum::http {

/// Whether a web page may have caused the request, judged by headers that a page cannot change. A GET has no
/// such header, so a program that sends Accept-Language counts as a browser there.
bool IsFromBrowser(const Request& request);

/// Whether a web page of another host or port than the request's own has caused the request.
bool IsCrossOrigin(const Request& request);

/// An origin as a browser writes it: "https://host:443" becomes "https://host".
std::string_view WithoutDefaultPort(std::string_view origin);

/// Responds with 403 to browsers, and passes all other requests to `inner`, which is borrowed.
std::unique_ptr<Handler> NewBrowserFilter(Handler* inner);

}  // namespace kvorum::http
