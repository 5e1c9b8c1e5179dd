#include "cmd/cli/http_call.h"

#include <utility>

#include "absl/synchronization/notification.h"
#include "fmt/format.h"
#include "net/http/io/system_loop.h"

namespace kvorum::cli {
namespace {

/// `endpoint` may be a URL, "host:port" or a Unix socket.
http::ClientRequest RequestFor(const std::string& endpoint, bool secure, std::string path) {
  http::ClientRequest request;
  const bool is_socket = endpoint.starts_with("unix");
  request.url = endpoint.contains("://") || is_socket
                    ? endpoint
                    : fmt::format("{}://{}", secure ? "https" : "http", endpoint);
  while (!is_socket && request.url.ends_with('/')) request.url.pop_back();
  if (is_socket) {
    request.below = std::move(path);
  } else {
    request.url += path;
  }
  return request;
}

}  // namespace

absl::StatusOr<http::ClientResponse> CallHttp(const Settings& settings, std::string method, std::string path,
                                              http::Headers headers, std::string body) {
  http::SystemLoop loop("http");
  http::Client client(&loop, {.dial_timeout = settings.cluster.dial_timeout, .tls = settings.cluster.tls});
  http::ClientRequest request =
      RequestFor(settings.cluster.endpoints[0], settings.cluster.tls != nullptr, std::move(path));
  request.method = std::move(method);
  request.headers = std::move(headers);
  request.body = std::move(body);
  absl::Notification ended;
  absl::StatusOr<http::ClientResponse> response;
  client.Call(std::move(request), SystemClock().Now() + settings.command_timeout,
              [&](absl::StatusOr<http::ClientResponse> got) {
                response = std::move(got);
                ended.Notify();
              });
  ended.WaitForNotification();
  client.Stop();
  loop.Stop();
  return response;
}

}  // namespace kvorum::cli
