#pragma once

#include <chrono>
#include <functional>
#include <vector>

#include "node/recovery/etcd_check.h"
#include "operations/repair/parts.h"

namespace kvorum::repair {

/// Collects evidence about etcd members. On the scheduler's executor. `done` never runs inside the call.
class EtcdSurvey {
 public:
  using Done = std::function<void(recovery::EtcdEvidence)>;

  explicit EtcdSurvey(const Parts& parts) : parts_(parts), member_(*parts.member) {}

  /// Reads the metrics of `peer` a few times. Equality counts only from the entry `min_index` on.
  void ReadMetrics(cluster::Member peer, uint64_t min_index, Done done);
  /// Compares the hashes of the keys, which stalls `peer` for about a second for each GB. Tries `revision`
  /// first, unless that is 0, so that the hashes of several members are comparable.
  void CompareHashes(const cluster::Member& peer, int64_t revision, const Done& done);

 private:
  struct Reading {
    cluster::Member peer;
    uint64_t min_index = 0;
    MonotonicTime deadline;
    Done done;
    std::vector<recovery::Scrape> scrapes{};
  };

  void Scrape(Reading reading);
  void OnScrape(Reading reading, const health::Position& etcd);
  void HashOwn(const mvcc::HashResult& theirs, const Done& done);
  /// Calls `then` after a linearizable read, and otherwise `done` with the reason.
  void AfterRead(MonotonicTime deadline, const Done& done, std::function<void()> then);
  MonotonicTime now() const { return parts_.executor->clock().Now(); }

  const Parts parts_;
  member::Member& member_;
};

}  // namespace kvorum::repair
