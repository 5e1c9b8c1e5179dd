#pragma once

#include <deque>
#include <memory>
#include <string>

#include "sim/network.h"

namespace kvorum::sim {

/// One end of a TCP connection. What is lost on the way is sent again after growing pauses, and holds up what
/// is behind it. Shared between its stream and what it has on its way.
class Socket final : public std::enable_shared_from_this<Socket> {
 public:
  using User = http::ByteStream::User;

  Socket(Host* host, http::Loop* loop, Host* remote);

  /// The two ends of a new connection, each for its loop.
  static std::pair<std::unique_ptr<http::ByteStream>, std::unique_ptr<http::ByteStream>> Pair(
      Host& client, http::Loop* client_loop, Host& server, http::Loop* server_loop);

  // What the kernel does. Its user is not told of the first two, which are the end of the process.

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
  /// When something that leaves `remote_` now is here: nothing overtakes.
  Instant NextArrival();
  void Arrive(Segment segment);
  void Break();
  void BreakLater();

  bool is_readable() const { return !inbox_.empty() || got_end_ || is_broken_; }
  bool is_writable() const { return unread_ < network_.manner_.window || is_broken_; }
  /// Has the loop tell the users that wait, if there is something to tell.
  void Wake();
  void Tell();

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
  Instant pause_ = 0;  // before the next attempt; 0: none is waited for
  size_t unread_ = 0;  // of what was written, by the other side
  std::string inbox_;
  Instant last_arrival_ = 0;

  bool is_waking_ = false;
  std::shared_ptr<User> reader_;
  char* buffer_ = nullptr;  // null: it waits and reads nothing
  size_t buffer_size_ = 0;
  std::shared_ptr<User> writer_;
};

std::unique_ptr<http::Connector> NewConnector(Host* host, http::Loop* loop);

}  // namespace kvorum::sim
