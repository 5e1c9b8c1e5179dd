#include "net/http/server.h"

#include <errno.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <map>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/check.h"
#include "base/cond_var.h"
#include "fmt/format.h"
#include "net/admission/admission.h"
#include "net/http/connection.h"
#include "net/http/connection_limit.h"
#include "net/http/io/connecting.h"
#include "net/http/io/listener.h"
#include "net/http/io/tcp_address.h"
#include "net/http/tls/error.h"
#include "net/http/tls/names.h"

namespace kvorum::http {

namespace {

constexpr int kAcceptsPerTurn = 64;
constexpr std::chrono::nanoseconds kFirstBackoff = std::chrono::milliseconds(5);
constexpr std::chrono::nanoseconds kLastBackoff = std::chrono::seconds(1);
/// How long a listener lets connections wait for room. All later connections wait behind those, whatever
/// their address, so the listener then works through its queue without waiting.
constexpr std::chrono::seconds kMaxWaitForRoom(1);
constexpr std::chrono::seconds kLimitWarningInterval(10);

/// Errors of accept that concern one connection, or none, and not the listener.
bool IsPassing(int error) {
  return error == EINTR || error == ECONNABORTED || error == EPROTO || error == ENETDOWN ||
         error == ENOPROTOOPT || error == EHOSTDOWN || error == ENONET || error == EHOSTUNREACH ||
         error == EOPNOTSUPP || error == ENETUNREACH || error == EPERM;
}

/// The first byte of TLS (RFC 8446 §5.1): a record of the handshake. No HTTP request begins with it.
constexpr char kHandshakeRecord = 0x16;

/// Where a URL leads, whether or not it is encrypted: "tcp 127.0.0.1:2379".
std::string PlaceOf(std::string_view url) {
  const size_t colon = url.find("://");
  if (colon == std::string_view::npos) return std::string(url);
  return fmt::format("{} {}", url.starts_with("unix") ? "unix" : "tcp", url.substr(colon + 3));
}

bool HasSecret(const ServerOptions& options) { return options.tls != nullptr && options.tls->has_secret(); }

class PlainRefusal final : public Handler {
 public:
  std::unique_ptr<RequestSink> Start(const Request&, ResponseWriter& writer) override {
    writer.ReplyError(401, "this port accepts only TLS with a shared secret");
    return IgnoreBody();
  }
};

/// Waits for a connection's first byte. On the loop only; shared between its user and the wait.
class FirstByte final : public ByteStream::User, public std::enable_shared_from_this<FirstByte> {
 public:
  /// The stream, of which nothing was read; null where nothing came in time.
  using Done = absl::AnyInvocable<void(std::unique_ptr<ByteStream>, bool is_tls)>;

  FirstByte(SystemLoop& loop, std::unique_ptr<ByteStream> stream, Done done)
      : loop_(loop), stream_(std::move(stream)), done_(std::move(done)) {}

  /// Calls `done` once, not inside this call, unless `Cancel` comes first.
  void Start(MonotonicTime deadline) {
    stream_->WaitReadable(shared_from_this());
    timer_ = loop_.PostAt(deadline, [weak = weak_from_this()] {
      const std::shared_ptr<FirstByte> self = weak.lock();
      if (self == nullptr) return;
      self->timer_ = 0;
      self->stream_.reset();
      if (self->done_) std::exchange(self->done_, nullptr)(nullptr, false);
    });
  }
  void Cancel() {
    if (timer_ != 0) loop_.CancelTimer(std::exchange(timer_, 0));
    stream_.reset();
    done_ = nullptr;
  }

  void OnReadable() override {
    if (!done_) return;
    Loop::Turn turn(loop_);
    if (timer_ != 0) loop_.CancelTimer(std::exchange(timer_, 0));
    const int fd = stream_->Release();
    stream_.reset();
    char first = 0;
    const bool is_tls = ::recv(fd, &first, 1, MSG_PEEK | MSG_DONTWAIT) == 1 && first == kHandshakeRecord;
    std::exchange(done_, nullptr)(fd < 0 ? nullptr : NewSocketStream(loop_, fd), is_tls);
  }
  void OnRead(size_t, bool) override {}
  void OnWritable() override {}

 private:
  SystemLoop& loop_;
  std::unique_ptr<ByteStream> stream_;
  Done done_;  // empty once called or cancelled
  Executor::TimerId timer_ = 0;
};

}  // namespace

class Server::Impl final : public ConnectionOwner, public std::enable_shared_from_this<Impl> {
 public:
  Impl(LoopGroup* loops, ServerOptions options) : loops_(loops), options_(std::move(options)) {}

  absl::StatusOr<std::string> Listen(const ListenAddress& address) {
    const std::string place = PlaceOf(address.url);
    const bool secure = address.url.starts_with("https://") || address.url.starts_with("unixs://");
    for (const auto& acceptor : acceptors_) {
      const bool other_kind =
          secure ? acceptor->traffic == Traffic::kPlain : acceptor->traffic == Traffic::kTls;
      if (acceptor->place != place || !other_kind || place.ends_with(":0")) continue;
      if (secure && options_.tls == nullptr) break;
      acceptor->traffic = Traffic::kBoth;
      return acceptor->listener->address();
    }
    absl::StatusOr<Listener> listener = Listener::Open(address.url, options_);
    if (!listener.ok()) return listener.status();
    std::string bound = listener->address();
    acceptors_.push_back(std::make_unique<Acceptor>(loops_->Next(), *std::move(listener), place));
    if (HasSecret(options_)) acceptors_.back()->traffic = Traffic::kBoth;
    return bound;
  }

  void Start() {
    for (auto& acceptor : acceptors_) {
      acceptor->loop.Post([self = shared_from_this(), acceptor = acceptor.get()] {
        acceptor->waiter.emplace(acceptor->loop, acceptor->listener->fd(), Poller::kInputOnce);
        self->Wait(acceptor);
      });
    }
  }

  /// Closes the connection where the server stops.
  void Serve(Loop& loop, std::unique_ptr<ByteStream> stream) {
    auto connection = std::make_shared<Connection>(loop, std::move(stream), options_, shared_from_this());
    {
      absl::MutexLock lock(&mutex_);
      if (stopping_) return;
      connections_.emplace(connection.get(), connection);
    }
    connection->Start();
  }

  void Shutdown(std::chrono::nanoseconds grace) {
    StopAccepting();
    CancelOpenings();
    for (auto& [loop, connections] : ConnectionsByLoop()) {
      loop->Post(
          [connections = std::move(connections)] { std::ranges::for_each(connections, &Connection::Drain); });
    }
    if (WaitUntilEmpty(grace)) return;
    for (auto& [loop, connections] : ConnectionsByLoop()) {
      loop->RunAndWait(
          [connections = std::move(connections)] { std::ranges::for_each(connections, &Connection::Close); });
    }
  }

  size_t connection_count() const {
    absl::MutexLock lock(&mutex_);
    return connections_.size();
  }

  void OnClosed(Connection* connection) override {
    std::shared_ptr<Connection> last;
    absl::MutexLock lock(&mutex_);
    auto it = connections_.find(connection);
    if (it == connections_.end()) return;
    last = std::move(it->second);
    connections_.erase(it);
    if (connections_.empty()) emptied_.SignalAll();
  }

 private:
  /// What the connections of a listener speak.
  enum class Traffic : uint8_t { kPlain, kTls, kBoth };

  using Slot = std::shared_ptr<ConnectionLimit::Slot>;  // null without a limit

  struct Acceptor {
    Acceptor(SystemLoop& l, Listener opened, std::string where)
        : loop(l),
          place(std::move(where)),
          traffic(opened.secure() ? Traffic::kTls : Traffic::kPlain),
          listener(std::move(opened)) {}
    SystemLoop& loop;
    const std::string place;
    Traffic traffic;                   // constant once started
    std::optional<Listener> listener;  // closed by StopAccepting
    // On the loop only.
    std::optional<DescriptorWait> waiter;
    std::chrono::nanoseconds backoff = kFirstBackoff;
    int waiting = -1;  // a connection for which there is no room yet
    std::string waiting_address;
    std::optional<MonotonicTime> waiting_since;  // reset when the listener's queue is empty
    MonotonicTime next_warning;
    bool stopped = false;
  };

  void Wait(Acceptor* acceptor) {
    if (acceptor->stopped || !acceptor->waiter) return;
    const bool waits =
        acceptor->waiter->Once([self = shared_from_this(), acceptor] { self->Accept(acceptor); });
    KVORUM_CHECK(waits, "cannot wait for connections: {}", ErrnoText(errno));
  }

  void Accept(Acceptor* acceptor) {
    if (acceptor->stopped) return;
    for (int i = 0; i < kAcceptsPerTurn; ++i) {
      if (acceptor->waiting >= 0 || TakeConnection(acceptor)) {
        acceptor->backoff = kFirstBackoff;
        if (!Admit(acceptor)) return AcceptAfter(acceptor, kFirstBackoff);
      } else if (errno == EAGAIN || errno == EWOULDBLOCK) {
        acceptor->waiting_since.reset();
        break;
      } else if (!IsPassing(errno)) {
        return BackOff(acceptor, errno);
      }
    }
    Wait(acceptor);
  }

  void AcceptAfter(Acceptor* acceptor, std::chrono::nanoseconds delay) {
    acceptor->loop.PostAfter(delay, [self = shared_from_this(), acceptor] { self->Accept(acceptor); });
  }

  /// False, with errno, where there is none.
  static bool TakeConnection(Acceptor* acceptor) {
    sockaddr_storage address{};
    socklen_t size = sizeof address;
    acceptor->waiting = ::accept4(acceptor->listener->fd(), reinterpret_cast<sockaddr*>(&address), &size,
                                  SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (acceptor->waiting < 0) return false;
    acceptor->waiting_address = WithoutPort(AddressText(address));
    return true;
  }

  /// Whether the connection that waits has the same address at both ends.
  static bool IsLocal(const Acceptor& acceptor) {
    sockaddr_storage own{};
    socklen_t size = sizeof own;
    return ::getsockname(acceptor.waiting, reinterpret_cast<sockaddr*>(&own), &size) == 0 &&
           (own.ss_family == AF_UNIX || WithoutPort(AddressText(own)) == acceptor.waiting_address);
  }

  /// Serves or closes the connection that waits. False: the connection has to wait longer.
  bool Admit(Acceptor* acceptor) {
    const MonotonicTime now = acceptor->loop.clock().Now();
    const bool may_wait = now < acceptor->waiting_since.value_or(now) + kMaxWaitForRoom;
    const auto wait = [&] {
      acceptor->waiting_since = acceptor->waiting_since.value_or(now);
      return false;
    };
    if (may_wait && acceptor->traffic != Traffic::kPlain && HasEnoughHandshakes(now)) return wait();
    SystemLoop& loop = loops_->Next();
    ConnectionLimit::Admission admission;
    if (options_.connection_limit != nullptr) {
      const bool has_spare_memory = options_.admission != nullptr && options_.admission->plentiful();
      admission = options_.connection_limit->Admit(
          acceptor->waiting_address, loop,
          {.has_spare_memory = has_spare_memory, .is_local = IsLocal(*acceptor)});
      if (admission.top_connections > 0) WarnOfLimit(acceptor, admission, now);
      if (admission.slot == nullptr && (may_wait || admission.has_room_soon)) return wait();
      if (admission.top_connections > 0 && options_.admission != nullptr)
        options_.admission->OnConnectionRefused();
      if (admission.slot == nullptr) {
        ::close(std::exchange(acceptor->waiting, -1));
        return true;
      }
    }
    Adopt(loop, std::exchange(acceptor->waiting, -1), acceptor->traffic, std::move(admission.slot));
    return true;
  }

  void WarnOfLimit(Acceptor* acceptor, const ConnectionLimit::Admission& admission, MonotonicTime now) const {
    if (now < acceptor->next_warning) return;
    acceptor->next_warning = now + kLimitWarningInterval;
    KVORUM_LOG(*options_.logger, kWarn,
               "reached the connection limit; closing connections of the address that holds the most",
               {"address", acceptor->listener->address()},
               {"limit", options_.connection_limit->max_connections()},
               {"top-remote-addr", admission.top_address}, {"top-connections", admission.top_connections});
  }

  /// Too many open files, no memory: tried again later, for the listener stays readable and would spin.
  void BackOff(Acceptor* acceptor, int error) {
    KVORUM_LOG(*options_.logger, kWarn, "failed to accept a connection; will try again",
               {"address", acceptor->listener->address()}, {"error", ErrnoText(error)},
               {"retry-in", acceptor->backoff});
    AcceptAfter(acceptor, acceptor->backoff);
    acceptor->backoff = std::min(2 * acceptor->backoff, kLastBackoff);
  }

  static std::unique_ptr<ByteStream> InSlot(const Slot& slot, std::unique_ptr<ByteStream> socket) {
    return slot == nullptr ? std::move(socket) : slot->Wrap(std::move(socket));
  }

  void Adopt(SystemLoop& loop, int fd, Traffic traffic, Slot slot) {
    ++adopting_;
    loop.Post([self = shared_from_this(), &loop, fd, traffic, slot = std::move(slot)] {
      std::unique_ptr<ByteStream> stream = InSlot(slot, NewSocketStream(loop, fd));
      if (traffic == Traffic::kBoth) {
        self->AwaitFirstByte(loop, std::move(stream), slot);
      } else if (traffic == Traffic::kTls) {
        self->Shake(loop, std::move(stream));
      } else {
        self->Serve(loop, std::move(stream));
      }
      --self->adopting_;
    });
  }

  void AwaitFirstByte(SystemLoop& loop, std::unique_ptr<ByteStream> stream, const Slot& slot) {
    const uint64_t serial = next_opening_.fetch_add(1, std::memory_order_relaxed);
    const std::string remote = stream->remote();
    auto first = std::make_shared<FirstByte>(
        loop, std::move(stream),
        [self = shared_from_this(), &loop, serial, slot](std::unique_ptr<ByteStream> same, bool is_tls) {
          self->CloseOpening(serial);
          if (same == nullptr) return;
          same = InSlot(slot, std::move(same));
          if (is_tls) return self->Shake(loop, std::move(same));
          if (HasSecret(self->options_)) same = NewToleratedStream(std::move(same), self->options_.tls);
          self->Serve(loop, std::move(same));
        });
    first->Start(loop.clock().Now() + options_.handshake_timeout);
    AddOpening(serial, loop, remote, first);
  }

  void Shake(Loop& loop, std::unique_ptr<ByteStream> stream) {
    const uint64_t serial = next_opening_.fetch_add(1, std::memory_order_relaxed);
    const std::string remote = stream->remote();
    const auto holder = std::make_shared<std::weak_ptr<TlsHandshake>>();
    const std::shared_ptr<TlsHandshake> handshake = TlsHandshake::Start(
        loop, NewTlsServerStream(loop, std::move(stream), options_.tls),
        loop.clock().Now() + options_.handshake_timeout,
        [self = shared_from_this(), &loop, serial,
         holder](absl::StatusOr<std::unique_ptr<ByteStream>> result) {
          const std::shared_ptr<TlsHandshake> ended = holder->lock();
          if (!self->CloseOpening(serial)) return;
          if (result.ok()) return self->CheckNames(loop, *std::move(result));
          self->LogRejected(ended->remote(), ended->peer(), std::string(result.status().message()));
        });
    *holder = handshake;
    AddOpening(serial, loop, remote, handshake);
  }

  /// Whether a client is where its certificate says; then it is served.
  void CheckNames(Loop& loop, std::unique_ptr<ByteStream> stream) {
    // Behind a Unix socket there is no address that names could stand for.
    if (!options_.check_client_names || stream->remote() == "@") return Serve(loop, std::move(stream));
    const TlsPeer peer = stream->tls_peer();
    const std::string remote = stream->remote();
    CheckCertificateNames(loop, peer, remote,
                          [self = shared_from_this(), &loop, peer, remote,
                           stream = std::move(stream)](std::string objection) mutable {
                            if (objection.empty() || self->IsStopping())
                              return self->Serve(loop, std::move(stream));
                            self->LogRejected(remote, peer, objection);
                          });
  }

  bool IsStopping() const {
    absl::MutexLock lock(&mutex_);
    return stopping_;
  }

  void LogRejected(const std::string& remote, const TlsPeer& peer, const std::string& error) {
    const std::string message = fmt::format("rejected connection on {}", options_.name);
    if (error == kTlsClosedText || error == kTlsResetText) {
      // Nothing was refused: port checks hang up, and so do clients that dial more often than they need to.
      KVORUM_LOG(*options_.logger, kDebug, message, {"remote-addr", remote},
                 {"server-name", peer.server_name}, {"error", error});
    } else if (peer.has_certificate) {
      KVORUM_LOG(*options_.logger, kWarn, message, {"remote-addr", remote}, {"server-name", peer.server_name},
                 {"ip-addresses", peer.addresses}, {"dns-names", peer.dns_names}, {"error", error});
    } else {
      KVORUM_LOG(*options_.logger, kWarn, message, {"remote-addr", remote}, {"server-name", peer.server_name},
                 {"error", error});
    }
  }

  /// A connection that is not open yet.
  struct Opening {
    Loop* loop;
    std::string address;  ///< without the port
    MonotonicTime began;
    absl::AnyInvocable<void()> cancel;  ///< on the loop
  };
  using Openings = std::map<uint64_t, Opening>;

  template <typename T>
  void AddOpening(uint64_t serial, Loop& loop, const std::string& remote, const std::shared_ptr<T>& opening) {
    absl::MutexLock lock(&mutex_);
    if (stopping_) return opening->Cancel();
    openings_.emplace(
        serial, Opening{&loop, WithoutPort(remote), loop.clock().Now(), [opening] { opening->Cancel(); }});
    if (openings_.size() > options_.max_handshakes) CancelOpening(OpeningToCancel());
  }
  /// The oldest one of the address that has the most.
  Openings::iterator OpeningToCancel() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    absl::flat_hash_map<std::string_view, size_t> counts;
    size_t most = 0;
    for (const auto& [_, opening] : openings_) most = std::max(most, ++counts[opening.address]);
    return std::ranges::find_if(openings_,
                                [&](const auto& one) { return counts[one.second.address] == most; });
  }
  /// Whether as many handshakes as allowed are under way, and they are likely to end soon.
  bool HasEnoughHandshakes(MonotonicTime now) const {
    absl::MutexLock lock(&mutex_);
    return openings_.size() + adopting_.load() >= options_.max_handshakes &&
           (openings_.empty() || now < openings_.begin()->second.began + kMaxWaitForRoom);
  }
  /// False: it was cancelled.
  bool CloseOpening(uint64_t serial) {
    absl::MutexLock lock(&mutex_);
    return openings_.erase(serial) > 0;
  }
  Openings::iterator CancelOpening(Openings::iterator it) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    it->second.loop->Post(std::move(it->second.cancel));
    return openings_.erase(it);
  }
  /// They are no exchanges that one could wait for.
  void CancelOpenings() {
    absl::MutexLock lock(&mutex_);
    for (auto it = openings_.begin(); it != openings_.end();) it = CancelOpening(it);
  }

  void StopAccepting() {
    {
      absl::MutexLock lock(&mutex_);
      if (std::exchange(stopping_, true)) return;
    }
    for (auto& acceptor : acceptors_) {
      acceptor->loop.RunAndWait([&] {
        acceptor->stopped = true;
        acceptor->waiter.reset();
        acceptor->listener.reset();
        if (acceptor->waiting >= 0) ::close(std::exchange(acceptor->waiting, -1));
      });
    }
  }

  std::map<Loop*, std::vector<std::shared_ptr<Connection>>> ConnectionsByLoop() const {
    std::map<Loop*, std::vector<std::shared_ptr<Connection>>> all;
    absl::MutexLock lock(&mutex_);
    for (const auto& [_, connection] : connections_) all[&connection->loop()].push_back(connection);
    return all;
  }

  bool WaitUntilEmpty(std::chrono::nanoseconds limit) {
    const MonotonicTime deadline = SystemClock().Now() + limit;
    absl::MutexLock lock(&mutex_);
    while (!connections_.empty() && limit.count() > 0 && emptied_.WaitUntil(&mutex_, deadline)) {
    }
    return connections_.empty();
  }

  LoopGroup* const loops_;
  const ServerOptions options_;
  std::vector<std::unique_ptr<Acceptor>> acceptors_;  // constant once started
  std::atomic<uint64_t> next_opening_{0};
  std::atomic<size_t> adopting_{0};  // accepted connections on their way to their loops

  mutable absl::Mutex mutex_;
  CondVar emptied_;
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
  absl::flat_hash_map<Connection*, std::shared_ptr<Connection>> connections_ ABSL_GUARDED_BY(mutex_);
  Openings openings_ ABSL_GUARDED_BY(mutex_);  // by age
};

Server::Server(LoopGroup* loops, ServerOptions options)
    : impl_(std::make_shared<Impl>(loops, std::move(options))) {}

Server::~Server() { impl_->Shutdown(std::chrono::nanoseconds(0)); }

absl::StatusOr<std::string> Server::Listen(const ListenAddress& address) { return impl_->Listen(address); }

void Server::Start() { impl_->Start(); }

void Server::Serve(Loop& loop, std::unique_ptr<ByteStream> stream) { impl_->Serve(loop, std::move(stream)); }

void Server::Shutdown(std::chrono::nanoseconds grace) { impl_->Shutdown(grace); }

size_t Server::connection_count() const { return impl_->connection_count(); }

Handler* SelectHandler(const ServerOptions& options, const Request& request) {
  if (!request.secure && options.tls != nullptr && !options.tls->allows_plain()) {
    static Handler* const refusal = new PlainRefusal;
    return refusal;
  }
  if (options.grpc_handler != nullptr && request.protocol == Protocol::kHttp2) {
    const std::string_view* type = request.Find("content-type");
    if (type != nullptr && type->starts_with("application/grpc")) return options.grpc_handler;
  }
  return options.handler != nullptr ? options.handler : &NotFoundHandler();
}

}  // namespace kvorum::http
