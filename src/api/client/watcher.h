#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "api/client/cluster.h"
#include "api/client/reopened_stream.h"
#include "proto/rpc.pb.h"

namespace kvorum::client {

/// A watch in etcd's messages that survives failovers, without lost or duplicate events. On the cluster's
/// thread, except for Start and End. Shared with pending callbacks.
///
/// An idle watcher requests progress, so that compaction does not overtake the resume revision. The watcher
/// also reads the key periodically, to detect a frozen or stalled member, or a restored cluster.
class Watcher : public std::enable_shared_from_this<Watcher> {
 public:
  struct Callbacks {
    /// Called for each response with events or progress. The last call has `canceled` set if the server ends
    /// the watch, because of a compaction or a missing permission.
    absl::AnyInvocable<void(etcdserverpb::WatchResponse& response)> on_response;
    /// The last call, if no server accepts the watch, the cluster has been restored to an earlier state
    /// (OutOfRange), or the client is closed (Cancelled).
    absl::AnyInvocable<void(const absl::Status& status)> on_error;
  };
  /// A start revision of 0 means now: before any later write of this client. The caller must call End.
  static std::shared_ptr<Watcher> Start(std::shared_ptr<Cluster> cluster,
                                        etcdserverpb::WatchCreateRequest request, Callbacks callbacks);
  Watcher(std::shared_ptr<Cluster> cluster, etcdserverpb::WatchCreateRequest request, Callbacks callbacks)
      : cluster_(std::move(cluster)),
        request_(std::move(request)),
        callbacks_(std::move(callbacks)),
        next_(request_.start_revision()) {}

  /// The server's progress arrives as a response without events.
  void RequestProgress();
  /// No callback starts afterwards.
  void End();

 private:
  struct Put {
    static Put Of(const mvccpb::KeyValue& pair);
    std::string key;
    int64_t revision = 0;
    size_t value_hash = 0;
    bool operator==(const Put&) const = default;
  };

  void Begin();
  std::string OnOpen();
  void OnMessage(std::string_view message);
  void OnCanceled(etcdserverpb::WatchResponse& response);
  void OnProgress(etcdserverpb::WatchResponse& response);
  void OnEvents(etcdserverpb::WatchResponse& response);
  void TickLater();
  void Tick();
  void SendProgressRequest();
  bool IsSettled() const;
  CallOptions ProbeOptions();
  void Probe();
  void CheckLastPut();
  /// Fails the watch if the history differs. The cluster had reached `min_revision` before the request.
  bool IsSameHistory(const etcdserverpb::ResponseHeader& header, int64_t min_revision);
  void FailAsRestored(std::string_view evidence);
  void Fail(const absl::Status& status);

  const std::shared_ptr<Cluster> cluster_;
  const etcdserverpb::WatchCreateRequest request_;
  Callbacks callbacks_;
  std::atomic<bool> ended_{false};
  std::shared_ptr<ReopenedStream> stream_;

  Cluster::HoldId hold_ = 0;  // keeps the client's writes back while `next_` is 0
  int64_t next_;              // where the next stream begins; 0: from now on
  int64_t delivered_ = 0;     // the revision of the last event
  /// The highest progress that the server has reported. Old etcd releases may report progress too early, so
  /// the value is trusted only after a second report, or when a compaction leaves no choice.
  int64_t progress_ = 0;
  std::optional<Put> last_put_;  // the last delivered put; empty during CheckLastPut
  uint64_t cluster_id_ = 0;
  int64_t newest_ = 0;  // the highest revision in any response

  int quiet_ticks_ = 0;
  int unanswered_ticks_ = 0;  // since the last response of any kind
  bool is_created_ = false;
  bool is_progress_wanted_ = false;
  bool is_probing_ = false;
  bool was_refused_ = false;
};

/// The error that a `canceled` response stands for; OutOfRange for a compaction. Else OK.
absl::Status RefusalOf(const etcdserverpb::WatchResponse& response);

}  // namespace kvorum::client
