#pragma once

#include <atomic>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "net/http/client/client.h"
#include "node/peer/identity.h"
#include "node/peer/message_stats.h"
#include "node/peer/peer_metrics.h"
#include "node/peer/transport.h"

namespace kvorum::peer {

/// What the parts of a transport need of the whole. On the transport's loop only; outlives them.
class Hub {
 public:
  virtual ~Hub() = default;
  virtual const TransportOptions& options() const = 0;
  virtual const Identity& identity() const = 0;
  virtual http::Client& client() = 0;
  virtual PeerMetrics& metrics() = 0;
  virtual MessageStats& stats() = 0;
  /// Reads databases that are sent.
  virtual Executor& snapshot_reader() = 0;

  // To the receiver; nothing once the transport stopped.

  /// A message from `from`, which is checked first.
  virtual void Receive(raft::NodeId from, raft::Message message) = 0;
  virtual void ReportUnreachable(raft::NodeId id) = 0;
  virtual void ReportGone(raft::NodeId id) = 0;
  virtual void ReportSnapshot(raft::NodeId id, bool finished) = 0;
  /// `response` came from `url`, instead of what a request for `remote` about a message of `sender` wanted.
  virtual void OnRefused(raft::NodeId remote, raft::NodeId sender, const std::string& url,
                         const http::ClientResponse& response) = 0;

  http::Loop& loop() const { return *options().loop; }
  Logger& logger() const { return *options().logger; }
};

/// Which of a peer's URLs is used: one until it fails, then the next. On the transport's loop only.
class UrlPicker {
 public:
  explicit UrlPicker(std::vector<std::string> urls) { Update(std::move(urls)); }

  void Update(std::vector<std::string> urls);
  /// Without a slash at its end; empty where there is none.
  const std::string& Pick() const;
  /// The next one is used, unless `url` is out of use already.
  void Rotate(const std::string& url);

 private:
  std::vector<std::string> urls_;
  size_t picked_ = 0;
};

/// Whether a peer can be reached, as the streams from it say. A single request says nothing: it may fail
/// late, long after the streams are back, and then nothing would make the peer active again.
class PeerStatus {
 public:
  PeerStatus(Hub* hub, raft::NodeId remote);

  // On the transport's loop.

  void Activate();
  /// `action`: what failed: "failed to dial 8211f1d0f64f3269 on stream Message".
  void Deactivate(std::string_view action, std::string_view error);
  /// The peer is no member any more.
  void Forget();

  /// Since when it is active without a break. Thread-safe.
  std::optional<MonotonicTime> since() const {
    absl::MutexLock lock(&mutex_);
    return since_;
  }

  /// As the peer's last answer says.
  void SetLooksAtTerms(bool looks) { looks_at_terms_.store(looks, std::memory_order_release); }
  /// See member::PeerTransport. Thread-safe.
  bool looks_at_terms() const { return looks_at_terms_.load(std::memory_order_acquire); }

  /// The best that it takes. On the transport's loop.
  void SetDatabaseForm(DatabaseForm form) { database_form_ = form; }
  DatabaseForm database_form() const { return database_form_; }
  /// As of the last stream in either direction. On the transport's loop.
  void SetHistory(identity::HistoryId history) { history_ = std::move(history); }
  const identity::HistoryId& history() const { return history_; }

 private:
  Hub* const hub_;
  const raft::NodeId remote_;
  const std::string remote_text_;
  DatabaseForm database_form_ = DatabaseForm::kFile;
  identity::HistoryId history_;
  mutable absl::Mutex mutex_;
  std::optional<MonotonicTime> since_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> looks_at_terms_{false};
};

}  // namespace kvorum::peer
