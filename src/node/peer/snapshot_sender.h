#pragma once

#include <memory>

#include "net/http/client/client.h"
#include "node/peer/hub.h"

namespace kvorum::peer {

/// One snapshot on its way to a peer: the message, and behind it the database, as records or as a file of
/// etcd's, made and read beside the loop and sent as fast as the peer takes it
/// (docs/internals/etcd/peer-protocol.md, "Snapshots"). On the transport's loop; shared between its peer and
/// what is under way.
class SnapshotSender final : public http::ResponseSink, public std::enable_shared_from_this<SnapshotSender> {
 public:
  /// What became of it, once, never inside a call.
  using Done = absl::AnyInvocable<void(bool finished)>;

  /// `urls` and `status` live until it is done or cancelled.
  SnapshotSender(Hub* hub, member::OutgoingSnapshot snapshot, UrlPicker* urls, PeerStatus* status, Done done);

  void Start();
  /// Nothing is told any more.
  void Cancel();
  /// The peer may have started again. After a loss of power nothing ends the wait for its answer but TCP's
  /// keepalive, seconds later, so that is given up. While there is more to send, sending finds it out.
  void OnReconnected();

 private:
  class Source;

  static absl::StatusOr<absl::AnyInvocable<absl::StatusOr<Bytes>(size_t bytes)>> Read(
      std::unique_ptr<backend::ReadView> database, const raft::SnapshotMetadata& metadata, DatabaseForm form);

  void OnHead(http::ClientResponse head) override;
  void OnData(std::string_view data) override;
  void OnEnd(absl::Status status) override;

  void Post(std::shared_ptr<Source> source);
  void Fail(std::string_view error);
  void Finish(bool finished);

  Hub* const hub_;
  const raft::NodeId remote_;
  const std::string remote_text_;
  const raft::Index index_;
  UrlPicker* const urls_;
  PeerStatus* const status_;
  member::OutgoingSnapshot snapshot_;  // moved into the source by Start
  Done done_;                          // empty once told or cancelled
  MonotonicTime begun_{};
  DatabaseForm form_ = DatabaseForm::kFile;  // how the database goes
  std::string url_;
  std::weak_ptr<Source> source_;
  std::shared_ptr<http::Exchange> exchange_;
  http::ClientResponse answer_;
};

}  // namespace kvorum::peer
