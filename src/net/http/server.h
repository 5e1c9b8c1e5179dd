#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/log.h"
#include "net/http/handler.h"
#include "net/http/io/byte_stream.h"
#include "net/http/io/system_loop.h"
#include "net/http/tls/tls.h"

namespace kvorum::admission {
class Admission;
}  // namespace kvorum::admission

namespace kvorum::http {

class ConnectionLimit;

struct ServerOptions {
  /// Answers gRPC requests: HTTP/2 with a content-type that begins with application/grpc. May be null: those
  /// go to `handler`. Borrowed.
  Handler* grpc_handler = nullptr;
  /// Answers every other request. May be null: 404. Borrowed.
  Handler* handler = nullptr;
  Logger* logger = &NullLogger();  ///< borrowed
  /// Divides memory and time between the connections; shared with them. Null: each has only its own limits.
  std::shared_ptr<admission::Admission> admission = nullptr;

  std::shared_ptr<const TlsContext> tls;  ///< for https and unixs; null: those are refused
  std::chrono::nanoseconds handshake_timeout = std::chrono::seconds(30);
  /// Under way at a time. Another one waits for up to a second, and then ends the oldest handshake of the
  /// address that has the most.
  size_t max_handshakes = 1024;
  /// A client that shows a certificate with names or addresses must have come from one of them
  /// (http/tls/names.h).
  bool check_client_names = false;
  std::string name = "client endpoint";  ///< what the log calls it

  uint32_t max_concurrent_streams = UINT32_MAX;  ///< HTTP/2, a connection
  /// Of one request, with its first line; Go's limit. More: 431 or ENHANCE_YOUR_CALM.
  size_t max_header_bytes = (1 << 20) + 4096;
  std::chrono::nanoseconds header_timeout = std::chrono::minutes(5);
  /// HTTP/1.1: an idle connection is closed after this; 0: never.
  std::chrono::nanoseconds idle_timeout{0};
  // gRPC's keep-alive (docs/internals/etcd/v3-api.md, "Limits and keep-alive").
  std::chrono::nanoseconds keepalive_min_time = std::chrono::seconds(5);
  std::chrono::nanoseconds keepalive_interval = std::chrono::hours(2);
  std::chrono::nanoseconds keepalive_timeout = std::chrono::seconds(20);
  /// Bounds the connections that the server accepts; servers may share one limit. A client for whom there is
  /// no room waits for up to a second, and is then disconnected. Null: no limit.
  std::shared_ptr<ConnectionLimit> connection_limit = nullptr;
  /// While this is true, a new connection that begins HTTP/2 is closed, so that gRPC clients take the server
  /// for down. See also TlsContext::PreferHttp1. May be null.
  std::shared_ptr<const std::atomic<bool>> refuses_http2 = nullptr;
  bool reuse_port = false;     ///< SO_REUSEPORT
  bool reuse_address = false;  ///< changes nothing: SO_REUSEADDR is always set, as Go's listeners do
};

/// Where to listen: "http://127.0.0.1:2379", "unix://path", and with TLS "https://…", "unixs://…".
struct ListenAddress {
  std::string url;
};

/// Listens, accepts, tells HTTP/1.1 and HTTP/2 (prior knowledge) apart by the first bytes, and hands requests
/// to the handlers, under TLS too (ALPN h2 and http/1.1). Connections are spread over the loops. One whose
/// handshake fails is logged ("rejected connection on client endpoint") and seen by no handler.
class Server {
 public:
  /// Loops are borrowed and outlive the server. Null for one that never listens itself.
  Server(LoopGroup* loops, ServerOptions options);
  ~Server();

  /// Binds at once; accepts only after `Start`. One address may be given both with TLS and without: the first
  /// byte of a connection tells. Returns the address bound ("127.0.0.1:2379": with the real
  /// port where 0 was asked for). Errors: as the system says, e.g. "listen tcp 127.0.0.1:2379: bind: address
  /// already in use".
  absl::StatusOr<std::string> Listen(const ListenAddress& address);
  void Start();
  /// Takes a connection that somebody else has accepted. On its loop.
  void Serve(Loop& loop, std::unique_ptr<ByteStream> stream);

  /// Stops accepting; tells HTTP/2 clients to go away (GOAWAY), closes idle connections, waits for running
  /// exchanges up to `grace`, then closes the rest. Blocks; not from a loop.
  void Shutdown(std::chrono::nanoseconds grace);

  size_t connection_count() const;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;  // shared with its connections
};

}  // namespace kvorum::http
