#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "api/v3/stream.h"
#include "net/grpc/server.h"
#include "store/mvcc/watch.h"

namespace kvorum::api_v3 {

/// Sends the responses of one watch stream, in order. The response for a large revision is produced piece by
/// piece, as the client reads, and other responses wait behind it. On the stream's loop only.
class WatchSender {
 public:
  WatchSender(grpc::StreamWriter* writer, StreamCounter* counter) : writer_(*writer), counter_(*counter) {}

  void Send(grpc::Payload response);

  /// Begins the response for the `bytes` of events that `cursor` has. `head` has the other fields. A response
  /// of `fragment_bytes` or more is sent as fragments. REQUIRES: !is_busy()
  void Begin(std::string head, std::shared_ptr<mvcc::EventCursor> cursor, size_t bytes,
             size_t fragment_bytes);
  bool is_busy() const { return cursor_ != nullptr; }
  /// Errors: those of the cursor, after which the stream has to end. REQUIRES: is_busy()
  absl::StatusOr<Bytes> ReadPiece();
  /// `piece` is from ReadPiece.
  void SendPiece(Bytes piece);

  /// The memory of the responses that wait behind the large one.
  size_t waiting_bytes() const { return waiting_bytes_; }

 private:
  void BeginMessage();

  grpc::StreamWriter& writer_;
  StreamCounter& counter_;

  std::shared_ptr<mvcc::EventCursor> cursor_;
  std::string head_;
  size_t fragment_bytes_ = 0;
  size_t response_bytes_ = 0;  // of events that are not sent yet
  size_t message_bytes_ = 0;   // of those, in the message that has been begun

  std::vector<grpc::Payload> waiting_;
  size_t waiting_bytes_ = 0;
};

}  // namespace kvorum::api_v3
