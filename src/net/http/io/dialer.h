#pragma once

#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "base/clock.h"
#include "net/http/io/byte_stream.h"
#include "net/http/io/loop.h"
#include "net/http/io/tcp_address.h"
#include "net/http/tls/tls.h"

namespace kvorum::http {

/// What a connection is encrypted with.
struct DialTls {
  std::shared_ptr<const TlsContext> context;  ///< null: it is not
  std::vector<std::string> protocols;         ///< ALPN; empty: the context's
  /// Counted from the moment of connecting; 0: the deadline of the dial covers the handshake too.
  std::chrono::nanoseconds handshake_timeout{0};
};

struct DialTarget {
  std::string host;         ///< a name or an address; under TLS also what the certificate must be for
  std::string port = {};    ///< decimal
  std::string socket = {};  ///< the path of a Unix socket, which is dialled instead
};

/// Makes one connection to a server: looks the name up, without blocking the loop, tries its addresses in
/// turn, and does the handshake with the first that answers. On the loop only; shared between its user and
/// the operations under way.
class Dialer final : public std::enable_shared_from_this<Dialer> {
 public:
  using Done = absl::AnyInvocable<void(absl::StatusOr<std::unique_ptr<ByteStream>>)>;

  /// `done` is called once, not inside this call, unless `Cancel` comes first. Errors, in the words of
  /// Go's net and crypto/tls packages: Unavailable; ResourceExhausted where this process can open no more.
  static std::shared_ptr<Dialer> Start(Loop& loop, DialTarget target, MonotonicTime deadline, Done done,
                                       DialTls tls = {});

  Dialer(Loop& loop, DialTarget target, MonotonicTime deadline, Done done, DialTls tls);

  void Cancel();

 private:
  void Begin();
  void Resolve();
  void ConnectToSocket();
  void OnResolved(const absl::StatusOr<std::vector<std::string>>& addresses, uint16_t port);
  void TryNext();
  /// `error`: an errno, 0 where it is connected.
  void OnConnected(int error);
  void OnHandshake(absl::StatusOr<std::unique_ptr<ByteStream>> result);
  /// What this attempt is to: "tcp 127.0.0.1:2380", "unix /run/a.sock".
  std::string Place() const;
  /// This attempt, or the lookup, took too long.
  void OnTimeout();
  void ArmTimer(MonotonicTime when);
  void Finish(absl::StatusOr<std::unique_ptr<ByteStream>> result);

  Loop& loop_;
  const DialTarget target_;
  const MonotonicTime deadline_;
  Done done_;  // empty once called or cancelled
  const DialTls tls_;
  const std::unique_ptr<Connector> connector_;
  std::vector<TcpAddress> addresses_;
  size_t next_ = 0;                          // of addresses_
  std::string error_;                        // of the first attempt that failed
  std::shared_ptr<TlsHandshake> handshake_;  // while it is under way
  Executor::TimerId timer_ = 0;
  bool is_plain_ = false;  // see TlsOptions::is_required
};

}  // namespace kvorum::http
