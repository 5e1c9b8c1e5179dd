#pragma once

#include <list>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "api/gateway/json_printer.h"
#include "api/gateway/routes.h"
#include "api/gateway/transcoder.h"
#include "net/admission/client.h"
#include "net/http/handler.h"

namespace kvorum::api_gateway {

void ReplyFailure(http::ResponseWriter& writer, const absl::Status& status, ErrorFields fields);

/// Turns the body of a gRPC response into JSON: one object, or for a stream a line `{"result":…}` for each
/// message. Large messages are converted only as fast as the client reads. Until then, they wait in the
/// buffers that all watchers of an event share. On the writer's loop only.
class JsonResponse {
 public:
  /// `client` may be null. `has_chunks`: whether the client sees the chunks of HTTP/1.1.
  JsonResponse(const Route& route, http::ResponseWriter& writer, const admission::Client* client,
               bool has_chunks, ErrorFields error_fields)
      : route_(route),
        writer_(writer),
        client_(client),
        has_chunks_(has_chunks),
        error_fields_(error_fields) {}

  /// REQUIRES: a message begins a new piece, which has its whole prefix
  void Add(Bytes piece);
  /// Ends the response after what was added.
  void End(const absl::Status& status);
  /// Like End, for an error that the gateway itself has found in the request.
  void Reject(const absl::Status& status);
  /// To be called when the writer has room again.
  void Pump();
  size_t waiting_bytes() const { return waiting_bytes_; }

 private:
  /// Converts a part of the first piece. Returns false if that has to wait.
  absl::StatusOr<bool> Convert();
  void BeginMessage(std::string_view piece);
  /// Whether there is memory to send the message as one HTTP chunk of this size.
  bool PrepareOneChunk(size_t json_bytes);
  void ReviseChunk(size_t converted_bytes);
  void Consume(size_t bytes);
  void Flush();
  void Finish(const absl::Status& status);

  const Route& route_;
  http::ResponseWriter& writer_;
  const admission::Client* const client_;
  const bool has_chunks_;
  const ErrorFields error_fields_;

  std::list<Bytes> pieces_;
  size_t used_bytes_ = 0;  // of the first piece
  size_t waiting_bytes_ = 0;
  ptrdiff_t kept_bytes_ = 0;             // reported to ResponseWriter::Keep
  std::optional<JsonPrinter> printer_;   // inside a message
  size_t message_bytes_ = 0;             // of that message
  admission::Reservation chunk_memory_;  // for that message, if it is large and sent as one chunk
  bool is_paced_ = false;                // that message is sent in parts
  std::string json_;                     // not sent yet
  std::optional<absl::Status> status_;
  bool has_head_ = false;
  bool is_rejected_ = false;
  bool is_finished_ = false;
};

}  // namespace kvorum::api_gateway
