#include "node/health/notice_board.h"

#include <utility>

namespace kvorum::health {

void NoticeBoard::SetActivity(Topic topic, std::string text) {
  const absl::MutexLock lock(&mutex_);
  activities_[topic] = std::move(text);
}

void NoticeBoard::SetRevisionAges(RevisionAges ages) {
  const absl::MutexLock lock(&mutex_);
  revision_ages_ = std::move(ages);
}

void NoticeBoard::SetConflicts(std::vector<std::string> conflicts) {
  const absl::MutexLock lock(&mutex_);
  conflicts_ = std::move(conflicts);
}

void NoticeBoard::SetAncestors(std::vector<uint64_t> ancestors) {
  const absl::MutexLock lock(&mutex_);
  ancestors_ = std::move(ancestors);
}

void NoticeBoard::SetDisks(const Disks& disks) {
  const absl::MutexLock lock(&mutex_);
  disks_ = disks;
}

void NoticeBoard::SetVitals(Vitals vitals) {
  const absl::MutexLock lock(&mutex_);
  vitals_ = std::move(vitals);
}

void NoticeBoard::SetSpace(const SpaceReport& space) {
  const absl::MutexLock lock(&mutex_);
  space_ = space;
}

void NoticeBoard::SetLastSnapshot(const LastSnapshot& snapshot) {
  const absl::MutexLock lock(&mutex_);
  last_snapshot_ = snapshot;
}

void NoticeBoard::SetEtcdDetail(std::string detail) {
  const absl::MutexLock lock(&mutex_);
  etcd_detail_ = std::move(detail);
}

void NoticeBoard::MarkReady() {
  const absl::MutexLock lock(&mutex_);
  has_been_ready_ = true;
}

void NoticeBoard::AddTo(ClusterHealth::Local& local) const {
  const absl::MutexLock lock(&mutex_);
  for (const auto& [topic, text] : activities_) {
    if (local.leading_for && !text.empty()) local.report.activities.push_back(text);
  }
  local.report.revision_ages = revision_ages_;
  local.report.conflicts = conflicts_;
  local.report.ancestors = ancestors_;
  local.report.disks = disks_;
  local.report.vitals = vitals_;
  local.report.last_snapshot = last_snapshot_;
  local.report.etcd_detail = etcd_detail_;
  local.report.space = local.leading_for ? space_ : SpaceReport();
  local.has_been_ready = has_been_ready_;
}

}  // namespace kvorum::health
