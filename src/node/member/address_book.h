#pragma once

#include <map>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "store/cluster/cluster.h"

namespace kvorum::member {

/// The peer URLs that other members last announced. These override the membership, which cannot be updated
/// until the members reach each other. Thread-safe.
class AddressBook {
 public:
  using Urls = std::vector<std::string>;

  Urls Of(const cluster::Member& member) const {
    const absl::MutexLock lock(&mutex_);
    const auto found = announced_.find(member.id);
    return found == announced_.end() ? member.peer_urls : found->second;
  }
  void Set(MemberId id, Urls urls) {
    const absl::MutexLock lock(&mutex_);
    announced_[id] = std::move(urls);
  }
  void Erase(MemberId id) {
    const absl::MutexLock lock(&mutex_);
    announced_.erase(id);
  }

 private:
  mutable absl::Mutex mutex_;
  std::map<MemberId, Urls> announced_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::member
