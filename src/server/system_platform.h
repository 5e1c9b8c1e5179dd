#pragma once

#include <deque>
#include <functional>
#include <memory>

#include "base/config/config.h"
#include "base/thread_executor.h"
#include "consensus/wal/log_writer.h"
#include "net/http/client/client.h"
#include "node/peer/greetings.h"
#include "node/peer/transport.h"
#include "server/assembly/platform.h"
#include "server/snapshot_files.h"

namespace kvorum::server {

/// Real threads, files, LMDB and sockets. Used by one thread.
class SystemPlatform final : public Platform {
 public:
  /// All borrowed.
  struct Parts {
    const config::Config* config = nullptr;
    /// Has the connections to other members. Raft runs there too, so no thread is woken for a message.
    http::Loop* peer_loop = nullptr;
    std::shared_ptr<const http::TlsContext> peer_tls;
    std::shared_ptr<const http::TlsContext> client_tls;  ///< for other members' client URLs; may be null
    Logger* logger = nullptr;
    metrics::Registry* metrics = nullptr;
    peer::JoinSecrets join_secrets{};
    std::function<void(absl::Status)> on_fatal = nullptr;  ///< stops the process
  };
  explicit SystemPlatform(Parts parts);

  Threads threads() override;
  Env& env() override { return PosixEnv(); }
  Random& raft_random() override { return random_; }
  void Hold(std::unique_ptr<FileLock> lock) override { lock_ = std::move(lock); }
  absl::StatusOr<backend::Backend*> OpenBackend(const bootstrap::Prepared& prepared,
                                                BackendHooks hooks) override;
  absl::StatusOr<std::unique_ptr<archive::Target>> OpenArchive() override;
  wal::LogStorage* OpenLog(bootstrap::Prepared& prepared, size_t keep_segments) override;
  member::SnapshotStorage* OpenSnapshots(const bootstrap::Prepared& prepared) override;
  Network OpenNetwork(const bootstrap::Prepared& prepared) override;

  /// For requests to other members.
  http::Client& client() { return client_; }
  /// See peer::NewCalls.
  std::unique_ptr<member::PeerCalls> NewCalls(ClusterId cluster);
  /// Cancels all requests to other members.
  void StopClients();
  /// REQUIRES: OpenNetwork
  peer::Transport& transport() { return *transport_; }

  /// Closes the connections to other members, finishes the writes of the log, and joins the threads, in this
  /// order. May be called again.
  void StopThreads();
  /// REQUIRES: StopThreads, and no view of the database is open
  absl::Status CloseBackend() { return backend_->Close(); }

 private:
  absl::Status DefragmentAtStart();

  const Parts parts_;
  const config::Config& config_;
  std::unique_ptr<FileLock> lock_;
  Random random_;
  http::Client client_;
  /// For the client URLs of etcd members, which may accept either of this member's certificates.
  std::deque<http::Client> metrics_clients_;
  std::unique_ptr<member::PeerCalls> calls_;
  ThreadExecutor apply_{"apply"};
  ThreadExecutor background_{"background"};
  ThreadExecutor maintenance_{"maintenance"};
  ThreadExecutor archive_{"archive"};
  std::unique_ptr<backend::Backend> backend_;
  std::unique_ptr<wal::LogWriter> log_;
  std::unique_ptr<SnapshotFiles> snapshots_;
  std::unique_ptr<peer::Transport> transport_;
};

}  // namespace kvorum::server
