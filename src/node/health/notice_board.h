#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "node/health/cluster_health.h"

namespace kvorum::health {

/// Collects what a member's background tasks contribute to the member's Report. Thread-safe.
class NoticeBoard {
 public:
  enum class Topic : uint8_t { kMembers, kSpace };
  /// Sets one of Report::activities, which are reported while this member leads. An empty text clears the
  /// activity.
  void SetActivity(Topic topic, std::string text);
  void SetRevisionAges(RevisionAges ages);
  void SetConflicts(std::vector<std::string> conflicts);
  void SetAncestors(std::vector<uint64_t> ancestors);
  void SetDisks(const Disks& disks);
  void SetVitals(Vitals vitals);
  void SetSpace(const SpaceReport& space);
  void SetLastSnapshot(const LastSnapshot& snapshot);
  void SetEtcdDetail(std::string detail);
  /// See ClusterHealth::Local::has_been_ready.
  void MarkReady();

  void AddTo(ClusterHealth::Local& local) const;

 private:
  mutable absl::Mutex mutex_;
  std::map<Topic, std::string> activities_ ABSL_GUARDED_BY(mutex_);
  RevisionAges revision_ages_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::string> conflicts_ ABSL_GUARDED_BY(mutex_);
  std::vector<uint64_t> ancestors_ ABSL_GUARDED_BY(mutex_);
  Disks disks_ ABSL_GUARDED_BY(mutex_);
  std::optional<Vitals> vitals_ ABSL_GUARDED_BY(mutex_);
  std::optional<LastSnapshot> last_snapshot_ ABSL_GUARDED_BY(mutex_);
  std::string etcd_detail_ ABSL_GUARDED_BY(mutex_);
  SpaceReport space_ ABSL_GUARDED_BY(mutex_);
  bool has_been_ready_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace kvorum::health
