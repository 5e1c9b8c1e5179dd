#include "net/grpc/client.h"

#include "base/check.h"
#include "fmt/format.h"
#include "net/grpc/client_core.h"
#include "net/http/io/dialer.h"
#include "net/http/text.h"

namespace kvorum::grpc {

namespace {

using ConnectDone = ClientConnection::ConnectDone;

class Connection final : public ClientConnection {
 public:
  explicit Connection(std::shared_ptr<ClientCore> core) : core_(std::move(core)) {}
  ~Connection() override {
    core_->OnUnusable(nullptr);
    core_->Close(absl::UnavailableError("the connection was closed"));
  }

  void Close(const absl::Status& reason) override { core_->Close(reason); }
  void CloseWhenIdle() override { core_->CloseWhenIdle(); }
  CallId Unary(std::string_view method, std::string_view request, UnaryDone done,
               const http::Headers& metadata, MonotonicTime deadline, size_t max_response_bytes) override {
    return core_->Unary(method, request, std::move(done), metadata, deadline, max_response_bytes);
  }
  void Cancel(CallId call) override { core_->CancelUnary(call); }
  void UnaryInPieces(std::string_view method, std::string_view request, UnaryPiece on_piece,
                     UnaryDone done) override {
    core_->UnaryInPieces(method, request, std::move(on_piece), std::move(done));
  }
  std::unique_ptr<Stream> OpenStream(std::string_view method, StreamCallbacks callbacks,
                                     const http::Headers& metadata, MonotonicTime deadline) override {
    return core_->OpenStream(method, std::move(callbacks), metadata, deadline);
  }
  bool broken() const override { return core_->closed(); }
  bool has_pinged_too_often() const override { return core_->has_pinged_too_often(); }
  bool usable() const override { return core_->usable(); }
  void OnUnusable(absl::AnyInvocable<void()> callback) override { core_->OnUnusable(std::move(callback)); }
  void OnReady(absl::AnyInvocable<void()> callback) override { core_->OnReady(std::move(callback)); }

 private:
  const std::shared_ptr<ClientCore> core_;  // shared with its I/O under way
};

/// One attempt to connect. Shared with its operation under way.
class Attempt final : public std::enable_shared_from_this<Attempt> {
 public:
  Attempt(http::Loop& loop, const std::string& target, ConnectOptions options, ConnectDone done)
      : loop_(loop), target_(target), options_(std::move(options)), done_(std::move(done)) {}

  void Begin() {
    std::string_view rest = target_;
    if (!http::ConsumePrefix(&rest, "unix:")) return DialTcp();
    http::ConsumePrefix(&rest, "//");
    host_ = "localhost";
    Dial({.host = host_, .socket = std::string(rest)});
  }

 private:
  using StreamOr = absl::StatusOr<std::unique_ptr<http::ByteStream>>;

  void DialTcp() {
    const size_t colon = target_.rfind(':');
    uint64_t port;
    if (colon == std::string::npos || !http::ParseDecimal(target_.substr(colon + 1), &port) || port > 65535) {
      return Fail(fmt::format("dial tcp {}: missing port in address", target_));
    }
    host_ = target_.substr(0, colon);
    if (host_.size() >= 2 && host_.front() == '[' && host_.back() == ']')
      host_ = host_.substr(1, host_.size() - 2);
    Dial({.host = host_, .port = target_.substr(colon + 1)});
  }

  void Dial(http::DialTarget target) {
    http::Dialer::Start(loop_, std::move(target), options_.deadline,
                        [self = shared_from_this()](StreamOr stream) {
                          if (!stream.ok()) return self->Finish(stream.status());
                          self->OnDialled(*std::move(stream));
                        });
  }

  void OnDialled(std::unique_ptr<http::ByteStream> stream) {
    const std::string& authority = options_.authority.empty() ? target_ : options_.authority;
    if (options_.tls == nullptr) {
      auto core = std::make_shared<ClientCore>(loop_, std::move(stream), authority, options_.limits);
      core->Start();
      return Finish(std::make_unique<Connection>(std::move(core)));
    }
    http::TlsHandshake::Start(
        loop_, http::NewTlsClientStream(loop_, std::move(stream), options_.tls, host_, {"h2"}),
        options_.deadline, [self = shared_from_this(), authority](StreamOr secured) {
          if (absl::IsDeadlineExceeded(secured.status())) {
            return self->FailHandshake("context deadline exceeded");
          }
          if (!secured.ok()) return self->FailHandshake(secured.status().message());
          if ((*secured)->alpn() != "h2") {
            return self->FailHandshake("credentials: cannot check peer: missing selected ALPN property");
          }
          self->AwaitServer(std::make_shared<ClientCore>(self->loop_, *std::move(secured), authority,
                                                         self->options_.limits, "https"));
        });
  }

  /// Under TLS 1.3 a server refuses a client's certificate when the client takes the handshake for done.
  void AwaitServer(const std::shared_ptr<ClientCore>& core) {
    core_ = core;
    if (options_.deadline != MonotonicTime::max()) {
      timer_ = loop_.PostAt(options_.deadline, [self = shared_from_this()] {
        self->timer_ = 0;
        if (const auto awaited = self->core_.lock())
          awaited->Close(absl::UnavailableError("error reading server preface: context deadline exceeded"));
      });
    }
    core->Start();
    core->OnReady([self = shared_from_this()] {
      auto ready = std::exchange(self->core_, {}).lock();
      if (ready == nullptr) return;
      ready->OnUnusable(nullptr);
      self->Finish(std::make_unique<Connection>(std::move(ready)));
    });
    core->OnUnusable([self = shared_from_this()] {
      const auto unusable = std::exchange(self->core_, {}).lock();
      if (unusable == nullptr) return;
      const absl::Status& why = unusable->close_reason();
      self->Finish(why.ok() ? absl::UnavailableError("the server is going away") : why);
    });
  }

  void FailHandshake(absl::string_view why) {
    Fail(fmt::format("transport: authentication handshake failed: {}",
                     std::string_view(why.data(), why.size())));
  }

  void Fail(std::string_view why) { Finish(absl::UnavailableError(std::string(why))); }

  void Finish(absl::StatusOr<std::unique_ptr<ClientConnection>> result) {
    if (timer_ != 0) loop_.CancelTimer(std::exchange(timer_, 0));
    done_(std::move(result));
  }

  http::Loop& loop_;
  const std::string target_;
  const ConnectOptions options_;
  ConnectDone done_;
  std::string host_;  // that must be in the server's certificate
  // While the server is awaited. Its read owns it, and it owns this: a loop that ends lets go of both.
  std::weak_ptr<ClientCore> core_;
  Executor::TimerId timer_ = 0;
};

}  // namespace

void ClientConnection::Connect(http::Loop& loop, const std::string& target, ConnectOptions options,
                               ConnectDone done) {
  auto attempt = std::make_shared<Attempt>(loop, target, std::move(options), std::move(done));
  loop.Post([attempt] { attempt->Begin(); });
}

}  // namespace kvorum::grpc
