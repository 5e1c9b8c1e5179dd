#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/log.h"
#include "base/memory_budget.h"
#include "base/metrics.h"
#include "base/thread_executor.h"
#include "net/http/handler.h"
#include "net/http/io/loop.h"
#include "net/http/tls/tls.h"
#include "node/member/ports.h"
#include "node/member/traffic_stats.h"
#include "node/peer/snapshot_file.h"
#include "store/backend/lmdb_backend.h"
#include "store/cluster/cluster.h"

namespace kvorum::peer {

struct TransportOptions {
  MemberId local;
  ClusterId cluster;
  std::vector<std::string> advertise_peer_urls;
  bool has_join = false;  ///< the member was started with --join, and so expects autopilot
  /// 1 s and the election timeout.
  std::chrono::nanoseconds dial_timeout = std::chrono::seconds(2);
  std::shared_ptr<const http::TlsContext> tls;  ///< for URLs of https; null: as the system trusts
  std::string snap_dir;                         ///< where databases that are received go: `%016x.snap.db`
  uint64_t map_size_bytes = backend::LmdbOptions().map_size_bytes;  ///< how large these may be
  /// Whether the plain records of a received database are compressed. Any thread.
  std::function<bool()> stores_compressed = [] { return false; };
  /// See backend::NewestDictionary::min_epoch, which a received database inherits. Any thread.
  std::function<uint64_t()> min_dictionary_epoch = [] { return uint64_t{0}; };
  MemoryBudget memory{};  ///< limits the messages that wait for a stream
  Env* env = nullptr;     ///< borrowed, as all that follow
  /// Its connections: one loop of their own, so that no client's request stands before a heartbeat.
  http::Loop* loop = nullptr;
  Logger* logger = nullptr;
  metrics::Registry* metrics = nullptr;
  StartWorker start_worker = &StartThread;  ///< for reading and writing databases
  /// Takes the records of a database that is received, in place of a file in `snap_dir`; may be null.
  std::function<std::unique_ptr<RecordSink>(backend::AppliedPosition)> new_database = nullptr;
  /// Called on any thread if a received database cannot be saved for lack of space; may be null.
  std::function<void(absl::Status)> on_disk_full = nullptr;
};

/// The wire between members (docs/internals/etcd/peer-protocol.md): to each peer two streams, a pipeline,
/// snapshots and probes; and the handler that answers those of the peers. Everything of PeerTransport may be
/// called before Start.
class Transport : public member::PeerTransport {
 public:
  static std::unique_ptr<Transport> Create(const TransportOptions& options);
  ~Transport() override = default;

  /// Messages go to `receiver` from now on; `cluster` says who was removed, and must be the receiver's. Both
  /// are borrowed until Stop.
  virtual void Start(member::PeerReceiver* receiver, const cluster::Cluster* cluster) = 0;
  /// Closes every connection; nothing is told to the receiver after it. Not from the loop.
  virtual void Stop() = 0;

  /// Answers /raft, /raft/stream/…, /raft/snapshot and /raft/probing. 503 before Start and after Stop.
  virtual http::Handler& handler() = 0;

  /// What it counts. Thread-safe; lives as long as the transport.
  virtual const member::TrafficStats& stats() const = 0;
};

}  // namespace kvorum::peer
