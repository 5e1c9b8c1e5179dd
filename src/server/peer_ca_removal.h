#pragma once

#include <memory>

#include "base/executor.h"
#include "base/log.h"
#include "base/metrics.h"
#include "net/http/io/loop.h"
#include "server/member_tls.h"
#include "store/cluster/cluster.h"

namespace kvorum::server {

/// Closes the peer connections of a CA that was removed from --peer-trusted-ca-file, as soon as a quorum of
/// the voters has certificates that the new file accepts. Until then, reports the file as rejected.
class PeerCaRemoval {
 public:
  /// Everything is borrowed until `executor`, which may wait for the disk, and `loop` have stopped.
  struct Parts {
    const SideTls* peers = nullptr;
    const cluster::Cluster* cluster = nullptr;
    http::Loop* loop = nullptr;
    Executor* executor = nullptr;
    metrics::Gauge* is_refused = nullptr;
    Logger* logger = nullptr;
  };
  /// Starts at once. REQUIRES: `peers` has both contexts
  explicit PeerCaRemoval(const Parts& parts);

 private:
  struct Round;

  void CheckLater();
  void Check();
  void Dial(const std::shared_ptr<Round>& round, const config::Url& url);
  void Count(const std::shared_ptr<Round>& round, bool is_accepted);
  void Finish(bool is_refused, const Round& round);

  const Parts parts_;
  bool has_refused_ = false;  // on the executor
};

}  // namespace kvorum::server
