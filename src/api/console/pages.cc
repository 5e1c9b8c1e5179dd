#include "api/console/pages.h"

#include <algorithm>
#include <string>

#include "api/console/files.h"
#include "fmt/format.h"
#include "net/http/redirect.h"

namespace kvorum::console {
namespace {

constexpr std::string_view kRoot = "/console";

constexpr std::string_view kExposed =
    "The console is off because other machines can reach this port without TLS and authentication is "
    "off.\nTo turn it on, do one of the following: serve TLS (--cert-file), enable authentication, listen "
    "only on\n127.0.0.1, or start the server with --console.";

std::string_view TypeOf(std::string_view name) {
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".svg")) return "image/svg+xml";
  return "text/html; charset=utf-8";
}

bool Lists(const http::Request& request, std::string_view header, std::string_view item) {
  const std::string_view* value = request.Find(header);
  return value != nullptr && value->contains(item);
}

/// Some browsers do not count WebSockets of the same host as 'self'.
std::string WebSocketSource(const http::Request& request) {
  const bool plain = std::ranges::all_of(request.authority, [](char c) {
    return std::string_view(".-:[]").contains(c) || (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') ||
           (c >= 'A' && c <= 'Z');
  });
  if (!plain || request.authority.empty()) return {};
  return fmt::format(" {}://{}", request.secure ? "wss" : "ws", request.authority);
}

class Pages final : public http::Handler {
 public:
  explicit Pages(const PagesOptions& options) : options_(options) {}

  std::unique_ptr<http::RequestSink> Start(const http::Request& request,
                                           http::ResponseWriter& writer) override {
    Answer(request, writer);
    return http::IgnoreBody();
  }

 private:
  void Answer(const http::Request& request, http::ResponseWriter& writer) const {
    if (request.method != "GET" && request.method != "HEAD") {
      writer.AddHeader("allow", "GET, HEAD");
      return writer.ReplyError(405, "Method Not Allowed");
    }
    if (options_.exposed && !options_.member->auth().enabled()) return writer.ReplyError(403, kExposed);
    if (request.path == kRoot) return http::RedirectTo(307, "/console/", request, writer);
    std::string_view name = request.path.substr(kRoot.size() + 1);
    if (name.empty()) name = "index.html";
    const std::span<const File> files = Files();
    const auto file = std::ranges::find_if(files, [name](const File& f) { return f.name == name; });
    if (file == files.end()) return writer.ReplyError(404, "404 page not found");
    Send(*file, request, writer);
  }

  static void Send(const File& file, const http::Request& request, http::ResponseWriter& writer) {
    const std::string tag = fmt::format("\"{}\"", file.sum);
    http::Headers headers = {
        {"content-type", std::string(TypeOf(file.name))},
        {"etag", tag},
        {"cache-control", "no-cache"},
        {"vary", "accept-encoding"},
        {"x-content-type-options", "nosniff"},
        {"x-frame-options", "DENY"},
        {"referrer-policy", "no-referrer"},
        {"cross-origin-opener-policy", "same-origin"},
        {"cross-origin-resource-policy", "same-origin"},
        {"content-security-policy",
         fmt::format("default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src "
                     "'self'{}; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; "
                     "require-trusted-types-for 'script'; trusted-types 'none'",
                     WebSocketSource(request))}};
    if (Lists(request, "if-none-match", tag)) return writer.SendOnlyHead(304, headers);
    const bool gzip = Lists(request, "accept-encoding", "gzip");
    if (gzip) headers.emplace_back("content-encoding", "gzip");
    const std::string_view body = gzip ? file.gzipped : file.content;
    if (request.method == "HEAD") {
      headers.emplace_back("content-length", fmt::format("{}", body.size()));
      return writer.SendOnlyHead(200, headers);
    }
    writer.Reply(200, std::move(headers), body);
  }

  const PagesOptions options_;
};

}  // namespace

std::unique_ptr<http::Handler> NewPages(const PagesOptions& options) {
  return std::make_unique<Pages>(options);
}

}  // namespace kvorum::console
