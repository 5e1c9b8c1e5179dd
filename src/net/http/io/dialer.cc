#include "net/http/io/dialer.h"

#include "base/status.h"
#include "fmt/format.h"
#include "net/http/io/listener.h"
#include "net/http/io/unix_address.h"
#include "net/http/text.h"
#include "net/http/tls/error.h"

namespace kvorum::http {

namespace {

/// The number of addresses tried per host name.
constexpr size_t kMaxAddresses = 16;

/// Whether a local resource is exhausted, so that another address would not help.
bool IsExhaustion(int error) {
  return error == EMFILE || error == ENFILE || error == ENOBUFS || error == ENOMEM;
}

}  // namespace

std::shared_ptr<Dialer> Dialer::Start(Loop& loop, DialTarget target, MonotonicTime deadline, Done done,
                                      DialTls tls) {
  auto dialer = std::make_shared<Dialer>(loop, std::move(target), deadline, std::move(done), std::move(tls));
  loop.Post([dialer] { dialer->Begin(); });
  return dialer;
}

Dialer::Dialer(Loop& loop, DialTarget target, MonotonicTime deadline, Done done, DialTls tls)
    : loop_(loop),
      target_(std::move(target)),
      deadline_(deadline),
      done_(std::move(done)),
      tls_(std::move(tls)),
      connector_(loop.NewConnector()) {}

void Dialer::Cancel() {
  const std::shared_ptr<Dialer> self = shared_from_this();
  done_ = nullptr;
  connector_->Cancel();
  if (std::shared_ptr<TlsHandshake> handshake = std::move(handshake_)) handshake->Cancel();
  if (timer_ != 0) loop_.CancelTimer(std::exchange(timer_, 0));
}

void Dialer::Begin() {
  if (done_) target_.socket.empty() ? Resolve() : ConnectToSocket();
}

void Dialer::ConnectToSocket() {
  ArmTimer(deadline_);
  const std::optional<UnixAddress> address = UnixAddressOf(target_.socket);
  if (!address) return OnConnected(EINVAL);
  connector_->Start(address->data(), address->size,
                    [self = shared_from_this()](int error) { self->OnConnected(error); });
}

void Dialer::Resolve() {
  uint64_t port = 0;
  ParseDecimal(target_.port, &port);
  if (const std::optional<TcpAddress> address = TcpAddressOf(target_.host, static_cast<uint16_t>(port))) {
    addresses_.push_back(*address);
    return TryNext();
  }
  ArmTimer(deadline_);
  loop_.LookupHost(target_.host, [self = shared_from_this(),
                                  port](const absl::StatusOr<std::vector<std::string>>& addresses) {
    if (!self->done_) return;
    self->OnResolved(addresses, static_cast<uint16_t>(port));
  });
}

void Dialer::OnResolved(const absl::StatusOr<std::vector<std::string>>& addresses, uint16_t port) {
  if (!addresses.ok()) {
    return Finish(absl::UnavailableError(fmt::format("dial tcp: {}", MessageView(addresses.status()))));
  }
  for (const std::string& text : *addresses) {
    const std::optional<TcpAddress> address = TcpAddressOf(text, port);
    if (address && addresses_.size() < kMaxAddresses) addresses_.push_back(*address);
  }
  TryNext();
}

void Dialer::TryNext() {
  const MonotonicTime now = loop_.clock().Now();
  if (next_ == addresses_.size() || now >= deadline_) {
    if (error_.empty()) error_ = fmt::format("dial tcp {}:{}: i/o timeout", target_.host, target_.port);
    return Finish(absl::UnavailableError(error_));
  }
  // The remaining addresses share the remaining time equally.
  ArmTimer(now + (deadline_ - now) / static_cast<int64_t>(addresses_.size() - next_));
  connector_->Cancel();
  const TcpAddress& address = addresses_[next_++];
  connector_->Start(address.data(), address.size,
                    [self = shared_from_this()](int error) { self->OnConnected(error); });
}

std::string Dialer::Place() const {
  return target_.socket.empty() ? fmt::format("tcp {}", AddressText(addresses_[next_ - 1].address))
                                : fmt::format("unix {}", target_.socket);
}

void Dialer::OnConnected(int error) {
  if (error != 0) {
    std::string text = fmt::format("dial {}: connect: {}", Place(), ErrnoText(error));
    if (IsExhaustion(error)) return Finish(absl::ResourceExhaustedError(text));
    if (error_.empty()) error_ = std::move(text);
    return TryNext();
  }
  std::unique_ptr<ByteStream> stream = connector_->Take();
  if (tls_.context == nullptr) return Finish(std::move(stream));
  if (is_plain_ && tls_.context->allows_plain())
    return Finish(NewToleratedStream(std::move(stream), tls_.context));
  ArmTimer(MonotonicTime::max());
  const MonotonicTime deadline =
      tls_.handshake_timeout.count() > 0 ? loop_.clock().Now() + tls_.handshake_timeout : deadline_;
  handshake_ = TlsHandshake::Start(
      loop_, NewTlsClientStream(loop_, std::move(stream), tls_.context, target_.host, tls_.protocols),
      deadline, [self = shared_from_this()](absl::StatusOr<std::unique_ptr<ByteStream>> result) {
        self->OnHandshake(std::move(result));
      });
}

void Dialer::OnHandshake(absl::StatusOr<std::unique_ptr<ByteStream>> result) {
  handshake_.reset();
  if (absl::IsDeadlineExceeded(result.status()))
    return Finish(absl::UnavailableError("net/http: TLS handshake timeout"));
  const bool may_be_plain = !result.ok() && tls_.context->has_secret() && tls_.context->allows_plain() &&
                            std::string(result.status().message()) != kOtherSecretText;
  if (!may_be_plain || std::exchange(is_plain_, true)) return Finish(std::move(result));
  if (!target_.socket.empty()) return ConnectToSocket();
  --next_;
  TryNext();
}

void Dialer::OnTimeout() {
  if (!done_) return;
  if (addresses_.empty() && target_.socket.empty()) {
    return Finish(absl::UnavailableError(fmt::format("dial tcp: lookup {}: i/o timeout", target_.host)));
  }
  if (error_.empty()) error_ = fmt::format("dial {}: i/o timeout", Place());
  TryNext();
}

void Dialer::ArmTimer(MonotonicTime when) {
  if (timer_ != 0) loop_.CancelTimer(std::exchange(timer_, 0));
  if (when == MonotonicTime::max()) return;
  timer_ = loop_.PostAt(when, [weak = weak_from_this()] {
    const std::shared_ptr<Dialer> self = weak.lock();
    if (self == nullptr) return;
    self->timer_ = 0;
    self->OnTimeout();
  });
}

void Dialer::Finish(absl::StatusOr<std::unique_ptr<ByteStream>> result) {
  if (timer_ != 0) loop_.CancelTimer(std::exchange(timer_, 0));
  connector_->Cancel();
  std::exchange(done_, nullptr)(std::move(result));
}

}  // namespace kvorum::http
