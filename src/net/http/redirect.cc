#include "net/http/redirect.h"

#include "net/http/path.h"

namespace kvorum::http {

void RedirectTo(int status, std::string_view clean_path, const Request& request, ResponseWriter& writer) {
  const std::string target = RedirectTarget(clean_path, request.query);
  Headers headers = {{"location", LocationHeader(target)}};
  if (request.method != "GET" && request.method != "HEAD") {
    return writer.Reply(status, std::move(headers), "");
  }
  headers.emplace_back("content-type", "text/html; charset=utf-8");
  // A HEAD response has no content-length, because the page is generated only for GET.
  if (request.method == "HEAD") return writer.SendOnlyHead(status, headers);
  writer.Reply(status, std::move(headers),
               RedirectPage(target, status == 301 ? "Moved Permanently" : "Temporary Redirect"));
}

}  // namespace kvorum::http
