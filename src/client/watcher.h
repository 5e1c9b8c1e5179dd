#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "client/cluster.h"
#include "client/reopened_stream.h"
#include "proto/rpc.pb.h"

namespace kvorum::client {

/// A watch in etcd's messages, which goes on at another member where one fails: no event comes twice, and
/// none is missing. On the cluster's thread, but for Start and End. Shared with the callbacks under way.
///
/// While no events come, it asks how far the store is, so that a compaction of other keys' history does not
/// overtake the revision from which it would go on. And it reads its key now and then, to find out if the
/// member is frozen or stalled, or the cluster was restored.
class Watcher : public std::enable_shared_from_this<Watcher> {
 public:
  struct Callbacks {
    /// For each response with events or progress, and as the last call for one that says why the server ended
    /// the watch (`canceled`): a revision that was compacted, or a permission.
    absl::AnyInvocable<void(etcdserverpb::WatchResponse& response)> on_response;
    /// The last call, where no server takes the watch, the cluster has been restored to an earlier state
    /// (OutOfRange), or the client is closed (Cancelled).
    absl::AnyInvocable<void(const absl::Status& status)> on_error;
  };
  /// `request`: its start revision is where the watch begins, 0 for now. The caller has to End it.
  static std::shared_ptr<Watcher> Start(std::shared_ptr<Cluster> cluster,
                                        etcdserverpb::WatchCreateRequest request, Callbacks callbacks);
  Watcher(std::shared_ptr<Cluster> cluster, etcdserverpb::WatchCreateRequest request, Callbacks callbacks)
      : cluster_(std::move(cluster)),
        request_(std::move(request)),
        callbacks_(std::move(callbacks)),
        next_(request_.start_revision()) {}

  /// Asks the server how far it is: a response without events.
  void RequestProgress();
  /// No callback comes any more, but for one that runs.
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
  /// Fails the watch if it is not. `least`: a revision that the cluster had before it answered.
  bool IsSameHistory(const etcdserverpb::ResponseHeader& header, int64_t least);
  void FailAsRestored(std::string_view sign);
  void Fail(const absl::Status& status);

  const std::shared_ptr<Cluster> cluster_;
  const etcdserverpb::WatchCreateRequest request_;
  Callbacks callbacks_;
  std::atomic<bool> ended_{false};
  std::shared_ptr<ReopenedStream> stream_;

  int64_t next_;      // where the next stream begins; 0: from now on
  int64_t told_ = 0;  // the revision of the last event
  /// Up to here there are no more events, the server has said once. Old releases of etcd may say so too
  /// early, so it counts only when it is said again, or when a compaction leaves no choice.
  int64_t progress_ = 0;
  std::optional<Put> last_put_;  // that was told; nothing while it is being checked
  uint64_t cluster_id_ = 0;
  int64_t newest_ = 0;  // revision that a member was seen to have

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
