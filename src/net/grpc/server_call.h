#pragma once

#include <memory>
#include <string>

#include "net/grpc/framing.h"
#include "net/grpc/server.h"

namespace kvorum::grpc {

/// What every call has: its info, its deadline, its answer's end and the account given to
/// `ServerOptions::finished`. The sink of one HTTP exchange; on the connection's loop only.
class ServerCall : public http::RequestSink {
 public:
  /// `options` outlives it. The deadline in `info` is not watched before `WatchDeadline`.
  ServerCall(const ServerOptions& options, MethodKind kind, CallInfo info, std::string_view encoding,
             http::ResponseWriter& writer, MonotonicTime began);
  ~ServerCall() override;

  void OnData(std::string_view data) final;
  void OnAbort() final;

 protected:
  /// A whole message came. False: no more of them are wanted.
  virtual bool TakeMessage(std::string_view message) = 0;
  /// The call is over without the implementation having ended it: cancelled, past its deadline, or broken by
  /// what the client sent.
  virtual void OnCancelled() = 0;
  /// A part of a response was sent, and the rest is still to come.
  virtual bool mid_response() const { return false; }
  /// The client may repeat the call that is mid_response.
  virtual bool is_repeatable() const = 0;
  /// `info_` moves out: only the unary call does that.
  virtual const CallInfo& info_for_account() const { return info_; }

  /// Ends the call at its deadline. A unary call that is answered as soon as it came never sets a timer.
  void WatchDeadline();
  /// Ends the call from this side, with trailers; amid a response with a reset, where clients understand
  /// that better. Does nothing once it is over.
  void EndWith(const absl::Status& status);
  /// Ends it with an error that is not the implementation's, and tells it.
  void Break(const absl::Status& status);
  void SendHeadOnce();
  /// Accounts for memory besides the incomplete message, until the call is over. False: there is no room.
  bool Hold(size_t bytes);
  size_t held() const { return held_; }
  /// For a call whose memory is refused.
  absl::Status Overloaded();
  bool over() const { return over_; }
  /// An incomplete message was begun.
  bool mid_message() const { return reader_.kept() > 0; }

  const ServerOptions& options_;
  const MethodKind kind_;
  CallInfo info_;
  http::ResponseWriter& writer_;
  uint64_t messages_received_ = 0;
  uint64_t messages_sent_ = 0;
  uint64_t bytes_received_ = 0;
  uint64_t bytes_sent_ = 0;
  size_t request_bytes_ = 0;  ///< of a whole message that the call keeps

 private:
  void Account(absl::StatusCode code);
  void KeepAccount();

  MessageReader reader_;
  const MonotonicTime began_;
  Executor::TimerId timer_ = 0;
  // As last told to the writer.
  size_t kept_ = 0;
  size_t held_ = 0;
  admission::Client* const client_ = info_.client();
  bool head_sent_ = false;
  bool over_ = false;
};

std::unique_ptr<http::RequestSink> StartUnaryCall(const ServerOptions& options, const UnaryMethod& method,
                                                  CallInfo info, std::string_view encoding,
                                                  http::ResponseWriter& writer, MonotonicTime began);

std::unique_ptr<http::RequestSink> StartStreamCall(const ServerOptions& options, MethodKind kind,
                                                   const StreamMethod& method, CallInfo info,
                                                   std::string_view encoding, http::ResponseWriter& writer,
                                                   MonotonicTime began);

}  // namespace kvorum::grpc
