#pragma once

#include "base/metrics.h"
#include "consensus/raft/types.h"

namespace kvorum::peer {

/// The etcd_network_* and etcd_snap_db_* metrics of what goes between members
/// (docs/internals/etcd/metrics.md, "Disk and snapshots" and "Network"). Thread-safe.
struct PeerMetrics {
  PeerMetrics(metrics::Registry& registry, raft::NodeId local);

  const std::string local;  ///< the local member's id as a label
  metrics::Family<metrics::Gauge>& active_peers;
  metrics::Family<metrics::Counter>& disconnected_peers;
  metrics::Family<metrics::Gauge>& known_peers;
  metrics::Family<metrics::Counter>& sent_bytes;
  metrics::Family<metrics::Counter>& received_bytes;
  metrics::Family<metrics::Counter>& sent_failures;
  metrics::Family<metrics::Counter>& received_failures;
  metrics::Family<metrics::Histogram>& round_trip_time;
  metrics::Family<metrics::Counter>& snapshot_send_success;
  metrics::Family<metrics::Counter>& snapshot_send_failures;
  metrics::Family<metrics::Gauge>& snapshot_send_inflights;
  metrics::Family<metrics::Histogram>& snapshot_send_seconds;
  metrics::Family<metrics::Counter>& snapshot_receive_success;
  metrics::Family<metrics::Counter>& snapshot_receive_failures;
  metrics::Family<metrics::Gauge>& snapshot_receive_inflights;
  metrics::Family<metrics::Histogram>& snapshot_receive_seconds;
  metrics::Histogram& snapshot_sync_seconds;  ///< of a received database, to the disk
  metrics::Histogram& snapshot_save_seconds;  ///< from its first byte to its name
};

}  // namespace kvorum::peer
