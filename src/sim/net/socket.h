#pragma once

#include <deque>
#include <memory>
#include <string>

#include "sim/network.h"

namespace kvorum::sim {

/// One end of a TCP connection. A lost segment is retransmitted with backoff, and blocks later segments.
/// Shared by the stream and by scheduled events.
class Socket final : public std::enable_shared_from_this<Socket> {
 public:
  using User = http::ByteStream::User;

  Socket(Host* host, http::Loop* loop, Host* remote);

  /// Returns the client's and the server's end of a new connection.
  static std::pair<std::unique_ptr<http::ByteStream>, std::unique_ptr<http::ByteStream>> Pair(
      Host& client, http::Loop* client_loop, Host& server, http::Loop* server_loop);

  // Kernel events. HangUp and Vanish model the end of the process, and do not notify the socket's user.

  void HangUp();
  void Vanish();
  void Abandon();
  void Reset();

 private:
  class Stream;
  struct Segment {
    enum class Kind : uint8_t { kData, kEnd, kReset };
    Kind kind = Kind::kData;
    std::string bytes{};
  };

  ssize_t Write(const iovec* pieces, int count);
  void Close();

  void Send(Segment segment);
  void Transmit();
  void RetransmitLater();
  /// The arrival time of a segment that `remote_` sends now. Segments stay in order.
  Instant NextArrival();
  void Arrive(Segment segment);
  void Break();
  void BreakLater();

  bool is_readable() const { return !inbox_.empty() || got_end_ || is_broken_; }
  bool is_writable() const { return unread_ < network_.manner_.window || is_broken_; }
  /// Posts a notification if a waiting reader or writer can proceed.
  void Wake();
  void Notify();

  Host& host_;
  Host& remote_;
  Network& network_;
  http::Loop& loop_;
  const uint64_t serial_;
  std::weak_ptr<Socket> peer_;

  bool is_open_ = true;
  bool is_broken_ = false;
  bool sent_end_ = false;
  bool got_end_ = false;
  std::deque<Segment> unsent_;
  Instant pause_ = 0;  // the retransmission backoff; 0 if none is scheduled
  size_t unread_ = 0;  // bytes written that the peer has not read
  std::string inbox_;
  Instant last_arrival_ = 0;

  bool is_waking_ = false;
  std::shared_ptr<User> reader_;
  char* buffer_ = nullptr;  // null for WaitReadable
  size_t buffer_size_ = 0;
  std::shared_ptr<User> writer_;
};

std::unique_ptr<http::Connector> NewConnector(Host* host, http::Loop* loop);

}  // namespace kvorum::sim
