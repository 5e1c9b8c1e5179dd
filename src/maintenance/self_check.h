#pragma once

#include <functional>

#include "health/ask_others.h"
#include "member/member.h"

namespace kvorum::maintenance {

/// Compares this member's hash with the others', to find data that is wrong although its checksums are right.
/// Unlike CorruptionChecker it runs on every member and raises no alarm, which would stop the whole cluster:
/// the member that a majority contradicts repairs itself. One check at a time.
class SelfCheck {
 public:
  using Done = absl::AnyInvocable<void()>;
  /// All borrowed.
  struct Ports {
    member::Member* member = nullptr;
    member::PeerCalls* calls = nullptr;
    Executor* executor = nullptr;
    Logger* logger = nullptr;
    metrics::Registry* metrics = nullptr;
    std::function<void(const absl::Status&)> on_outvoted;
  };
  explicit SelfCheck(Ports ports);

  /// From any thread; `done` runs on the executor.
  void Run(Done done);

 private:
  using Hash = mvcc::HashResult;

  void Begin(Done done);
  void Compare(const Hash& own, std::chrono::nanoseconds took, Done done);
  void Judge(const Hash& own, const health::Answers<Hash>& answers);
  /// Only Kvorum's: releases of etcd do not all hash alike.
  std::vector<cluster::Member> Others() const;

  const Ports ports_;
  metrics::Gauge& disputed_;

  // Owned by the executor.
  int64_t last_compaction_ = 0;  // that was compared
  int64_t agreed_revision_ = 0;
  bool was_outvoted_ = false;  // once, so far
};

}  // namespace kvorum::maintenance
