#pragma once

#include <memory>
#include <string>
#include <vector>

#include "node/peer/hub.h"
#include "node/peer/pipeline.h"
#include "node/peer/prober.h"
#include "node/peer/snapshot_sender.h"
#include "node/peer/stream_reader.h"
#include "node/peer/stream_writer.h"

namespace kvorum::peer {

/// Everything that goes between this member and one other: two streams that we dial and read, two that the
/// other dials and we write, a pipeline for what has no stream, and snapshots. On the transport's loop only
/// but for `active_since`; shared between the transport and tasks under way.
class Peer final : public std::enable_shared_from_this<Peer> {
 public:
  Peer(Hub* hub, raft::NodeId id, std::vector<std::string> urls);

  void Start();
  void Stop();
  void Update(std::vector<std::string> urls);

  void Send(raft::Message message);
  /// One at a time: another is reported as failed.
  void SendSnapshot(member::OutgoingSnapshot snapshot);
  void SetDatabaseForm(DatabaseForm form) { status_.SetDatabaseForm(form); }
  /// The peer dialled a stream; an earlier one of the type is closed.
  void Attach(std::shared_ptr<StreamWriter> stream, identity::HistoryId history);
  /// Closes the streams that were opened before this member knew its history, if the peer has another.
  void DisconnectIfForeign();
  /// A process of another history has answered at the peer's URL. That process yields only to a leader's
  /// message, but the streams may still lead to a machine that has lost power.
  void PostNextHeartbeat() { posts_next_heartbeat_ = true; }
  /// What a stream tells when it is no more.
  void OnStreamClosed(const StreamWriter* stream, bool lost_messages);

  raft::NodeId id() const { return id_; }
  std::optional<MonotonicTime> active_since() const { return status_.since(); }
  bool looks_at_terms() const { return status_.looks_at_terms(); }

 private:
  std::shared_ptr<StreamWriter>& Writer(StreamType type) {
    return type == StreamType::kMsgApp ? msgapp_writer_ : message_writer_;
  }
  bool Route(raft::Message message);
  void CloseWriters();
  /// Raft sends the next snapshot when it hears that one has failed, so it hears of each failure later than
  /// of the last.
  void OnSnapshotEnded(bool finished);
  void EndSnapshotPause();

  Hub* const hub_;
  const raft::NodeId id_;
  UrlPicker urls_;
  PeerStatus status_;
  const std::shared_ptr<FollowerMeter> meter_;
  bool started_ = false;
  bool stopped_ = false;
  bool posts_next_heartbeat_ = false;
  std::shared_ptr<StreamReader> message_reader_;
  std::shared_ptr<StreamReader> msgapp_reader_;
  std::shared_ptr<StreamWriter> message_writer_;  // null while the peer has not dialled
  std::shared_ptr<StreamWriter> msgapp_writer_;
  std::shared_ptr<Pipeline> pipeline_;
  std::shared_ptr<Prober> prober_;
  std::shared_ptr<SnapshotSender> snapshot_sender_;  // while one is sent
  bool had_stream_ = false;                          // since that snapshot began
  std::chrono::milliseconds snapshot_pause_{0};
  Executor::TimerId snapshot_timer_ = 0;  // during that pause
};

/// A member that is no peer, or not yet, but posts to us: our answers go by posts as well. On the transport's
/// loop only.
class Remote final {
 public:
  Remote(Hub* hub, raft::NodeId id, std::vector<std::string> urls);
  void Stop() { pipeline_->Stop(); }
  void Send(raft::Message message) { pipeline_->Send(std::move(message)); }

 private:
  UrlPicker urls_;
  const std::shared_ptr<Pipeline> pipeline_;
};

}  // namespace kvorum::peer
