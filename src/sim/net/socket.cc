#include "sim/net/socket.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <span>
#include <utility>

#include "base/check.h"
#include "net/http/io/tcp_keepalive.h"

namespace kvorum::sim {
namespace {

// Linux's defaults.
constexpr Instant kFirstRetransmission = 200'000'000;
constexpr Instant kLastRetransmission = 120'000'000'000;
constexpr Instant kFirstSynRetry = 1'000'000'000;
constexpr std::chrono::seconds kConnectTimeout(127);
constexpr Instant kKeepalive = std::chrono::nanoseconds(http::kKeepaliveInterval).count();

}  // namespace

class Socket::Stream final : public http::ByteStream {
 public:
  explicit Stream(std::shared_ptr<Socket> socket)
      : socket_(std::move(socket)), remote_(socket_->remote_.address() + ":1") {
    socket_->host_.sockets_[socket_->serial_] = socket_;
  }
  ~Stream() override {
    socket_->Close();
    socket_->host_.sockets_.erase(socket_->serial_);
  }

  void Read(char* buffer, size_t size, std::shared_ptr<User> user) override {
    KVORUM_CHECK(socket_->reader_ == nullptr, "a read beside another");
    socket_->reader_ = std::move(user);
    socket_->buffer_ = buffer;
    socket_->buffer_size_ = size;
    socket_->is_open_ ? socket_->Wake() : socket_->Close();
  }
  void WaitReadable(std::shared_ptr<User> user) override { Read(nullptr, 0, std::move(user)); }
  ssize_t Write(const iovec* pieces, int count) override { return socket_->Write(pieces, count); }
  void WaitWritable(std::shared_ptr<User> user) override {
    KVORUM_CHECK(socket_->writer_ == nullptr, "a wait beside another");
    socket_->writer_ = std::move(user);
    socket_->is_open_ ? socket_->Wake() : socket_->Close();
  }
  void Close() override { socket_->Close(); }
  void CloseWrite() override {
    if (socket_->is_open_ && !std::exchange(socket_->sent_end_, true))
      socket_->Send({.kind = Segment::Kind::kEnd});
  }
  http::TlsPeer tls_peer() const override { return {.common_name = socket_->remote_.common_name_}; }
  bool secure() const override { return !socket_->remote_.common_name_.empty(); }
  const std::string& remote() const override { return remote_; }

 private:
  const std::shared_ptr<Socket> socket_;
  const std::string remote_;
};

Socket::Socket(Host* host, http::Loop* loop, Host* remote)
    : host_(*host), remote_(*remote), network_(host->network()), loop_(*loop), serial_(++network_.sockets_) {}

std::pair<std::unique_ptr<http::ByteStream>, std::unique_ptr<http::ByteStream>> Socket::Pair(
    Host& client, http::Loop* client_loop, Host& server, http::Loop* server_loop) {
  auto here = std::make_shared<Socket>(&client, client_loop, &server);
  auto there = std::make_shared<Socket>(&server, server_loop, &client);
  here->peer_ = there;
  there->peer_ = here;
  return {std::make_unique<Stream>(std::move(here)), std::make_unique<Stream>(std::move(there))};
}

// ---- Sending.

ssize_t Socket::Write(const iovec* pieces, int count) {
  if (!is_open_ || is_broken_ || sent_end_) return -1;
  const size_t window_left = network_.manner_.window - std::min(unread_, network_.manner_.window);
  std::string bytes;
  for (const iovec& piece : std::span(pieces, static_cast<size_t>(count)))
    bytes.append(static_cast<const char*>(piece.iov_base),
                 std::min(piece.iov_len, window_left - bytes.size()));
  const size_t taken = bytes.size();
  unread_ += taken;
  if (taken > 0) Send({.bytes = std::move(bytes)});
  return static_cast<ssize_t>(taken);
}

void Socket::Send(Segment segment) {
  if (is_broken_) return;
  unsent_.push_back(std::move(segment));
  if (pause_ == 0) Transmit();
}

void Socket::Transmit() {
  for (; !unsent_.empty(); unsent_.pop_front()) {
    const Network::Fate fate = network_.FateOf(host_, remote_, unsent_.front().bytes.size());
    if (fate == Network::Fate::kLost) return RetransmitLater();
    const std::shared_ptr<Socket> peer = peer_.lock();
    if (fate == Network::Fate::kRefused || peer == nullptr || !peer->is_open_) {
      // The reset has to come back.
      if (fate != Network::Fate::kRefused && network_.FateOf(remote_, host_, 0) == Network::Fate::kLost)
        return RetransmitLater();
      unsent_.clear();
      return BreakLater();
    }
    network_.scheduler_.At(peer->NextArrival(),
                           [peer = peer_, segment = std::move(unsent_.front())]() mutable {
                             if (const std::shared_ptr<Socket> there = peer.lock())
                               there->Arrive(std::move(segment));
                           });
  }
  pause_ = 0;
}

void Socket::RetransmitLater() {
  pause_ = std::max(kFirstRetransmission, 2 * pause_);
  if (pause_ > kLastRetransmission) return Break();
  network_.scheduler_.After(pause_, [self = shared_from_this()] { self->Transmit(); });
}

// ---- Receiving.

Instant Socket::NextArrival() {
  return last_arrival_ = std::max(last_arrival_, network_.scheduler_.now() + network_.Delay(remote_, host_));
}

void Socket::Arrive(Segment segment) {
  if (!is_open_ || is_broken_) return;
  if (segment.kind == Segment::Kind::kReset) return Break();
  got_end_ = segment.kind == Segment::Kind::kEnd;
  if (inbox_.empty()) {
    inbox_ = std::move(segment.bytes);
  } else {
    inbox_ += segment.bytes;
  }
  Wake();
}

void Socket::Wake() {
  const bool is_ready = (reader_ != nullptr && is_readable()) || (writer_ != nullptr && is_writable());
  if (is_open_ && is_ready && !std::exchange(is_waking_, true))
    loop_.Post([self = shared_from_this()] { self->Notify(); });
}

void Socket::Notify() {
  is_waking_ = false;
  if (writer_ != nullptr && is_writable()) std::exchange(writer_, nullptr)->OnWritable();
  if (reader_ == nullptr || !is_readable()) return;
  const std::shared_ptr<User> reader = std::move(reader_);
  if (buffer_ == nullptr) return reader->OnReadable();
  const size_t size = inbox_.copy(buffer_, buffer_size_);
  inbox_.erase(0, size);
  if (const std::shared_ptr<Socket> peer = peer_.lock()) {
    peer->unread_ -= size;
    peer->Wake();
  }
  reader->OnRead(size, size == 0 && !got_end_);
}

// ---- Ends.

void Socket::Close() {
  HangUp();
  if (reader_ != nullptr) {
    loop_.PutOff([reader = std::move(reader_), waits = buffer_ == nullptr] {
      waits ? reader->OnReadable() : reader->OnRead(0, true);
    });
  }
  if (writer_ != nullptr) loop_.PutOff([writer = std::move(writer_)] { writer->OnWritable(); });
}

void Socket::HangUp() {
  if (!std::exchange(is_open_, false)) return;
  if (!inbox_.empty()) return Send({.kind = Segment::Kind::kReset});
  if (!sent_end_) Send({.kind = Segment::Kind::kEnd});
}

void Socket::Vanish() {
  is_open_ = false;
  unsent_.clear();
  // A blocked sender sends a zero-window probe.
  network_.scheduler_.After(kFirstRetransmission, [peer = peer_] {
    if (const std::shared_ptr<Socket> there = peer.lock(); there && !there->is_writable()) there->Send({});
  });
  // The keepalive probe is retransmitted like any segment, until the connection fails.
  network_.scheduler_.After(kKeepalive, [peer = peer_] {
    if (const std::shared_ptr<Socket> there = peer.lock(); there && there->is_open_) there->Send({});
  });
  network_.scheduler_.After((http::kKeepaliveProbes + 1) * kKeepalive, [peer = peer_] {
    if (const std::shared_ptr<Socket> there = peer.lock()) there->Break();
  });
}

void Socket::Abandon() {
  for (const std::shared_ptr<User>& user :
       {std::exchange(reader_, nullptr), std::exchange(writer_, nullptr)}) {
    if (user != nullptr) user->OnAbandoned();
  }
}

void Socket::Reset() {
  if (const std::shared_ptr<Socket> peer = peer_.lock()) peer->Break();
  Break();
}

void Socket::Break() {
  is_broken_ = true;
  unsent_.clear();
  Wake();
}

void Socket::BreakLater() {
  if (is_open_) network_.scheduler_.At(NextArrival(), [self = shared_from_this()] { self->Break(); });
}

// ---- Connecting.

class SimConnector final : public http::Connector {
 public:
  SimConnector(Host* host, http::Loop* loop) : host_(*host), loop_(*loop) {}
  ~SimConnector() override { Cancel(); }

  void Start(const sockaddr* address, socklen_t size, Done done) override {
    Cancel();
    const auto attempt = std::make_shared<Attempt>();
    attempt->connector = this;
    attempt->done = std::move(done);
    KVORUM_CHECK(size == sizeof attempt->address, "the simulated network has only IPv4");
    std::memcpy(&attempt->address, address, size);
    // The timer owns the attempt, which therefore ends with the loop.
    timer_ = loop_.PostAfter(kConnectTimeout, [attempt] { attempt->connector->Finish(*attempt, ETIMEDOUT); });
    attempt_ = attempt;
    SendSyn(kFirstSynRetry);
  }
  void Cancel() override {
    stream_.reset();
    attempt_.reset();
    loop_.CancelTimer(std::exchange(timer_, 0));
  }
  std::unique_ptr<http::ByteStream> Take() override { return std::move(stream_); }

 private:
  struct Attempt {
    SimConnector* connector = nullptr;
    sockaddr_in address{};
    Done done;
  };

  /// Runs `step` after `delay`, unless the attempt has ended.
  template <typename Step>
  void After(Instant delay, Step step) {
    host_.network().scheduler().After(delay, [attempt = attempt_, step] {
      if (const std::shared_ptr<Attempt> alive = attempt.lock()) step(*alive->connector);
    });
  }

  void SendSyn(Instant pause) {
    using Fate = Network::Fate;
    Network& network = host_.network();
    Host* const server = network.HostAt(attempt_.lock()->address);
    Fate fate = server == nullptr ? Fate::kLost : network.FateOf(host_, *server, 0);
    if (fate == Fate::kArrives && network.FateOf(*server, host_, 0) != Fate::kArrives) fate = Fate::kLost;
    if (fate == Fate::kLost) return After(pause, [pause](SimConnector& self) { self.SendSyn(2 * pause); });
    After(network.Delay(host_, *server),
          [server, fate](SimConnector& self) { self.Answer(*server, fate == Fate::kArrives); });
  }

  void Answer(Host& server, bool is_reached) {
    const auto listener = server.listeners_.find(ntohs(attempt_.lock()->address.sin_port));
    const int error = is_reached && listener != server.listeners_.end() ? 0 : ECONNREFUSED;
    if (error == 0) {
      auto [here, there] = Socket::Pair(host_, &loop_, server, listener->second.loop);
      stream_ = std::move(here);
      listener->second.loop->Post([accept = listener->second.accept, there = std::move(there)]() mutable {
        accept(std::move(there));
      });
    }
    After(host_.network().Delay(server, host_), [error](SimConnector& self) {
      self.loop_.Post([attempt = self.attempt_, error] {
        if (const std::shared_ptr<Attempt> alive = attempt.lock()) alive->connector->Finish(*alive, error);
      });
    });
  }

  void Finish(Attempt& attempt, int error) {
    Done done = std::move(attempt.done);
    attempt_.reset();
    loop_.CancelTimer(std::exchange(timer_, 0));
    done(error);
  }

  Host& host_;
  http::Loop& loop_;
  Executor::TimerId timer_ = 0;
  std::weak_ptr<Attempt> attempt_;
  std::unique_ptr<http::ByteStream> stream_;
};

std::unique_ptr<http::Connector> NewConnector(Host* host, http::Loop* loop) {
  return std::make_unique<SimConnector>(host, loop);
}

}  // namespace kvorum::sim
