#pragma once

#include "api/v2/auth_table.h"
#include "base/executor.h"
#include "base/log.h"
#include "base/metrics.h"
#include "node/member/member.h"

namespace kvorum::api_v2 {

/// Warns while the v3 API requires a login and the v2 API does not. The v2 API has separate users, but an
/// operator can easily assume that both APIs are protected. Thread-safe.
class OpenKeysWarning {
 public:
  /// All borrowed. The executor has stopped when this is destroyed, and the metrics are not read any more.
  OpenKeysWarning(member::Member* member, Executor* executor, Logger* logger, metrics::Registry* metrics);

  bool applies() const;

 private:
  void Check();

  member::Member& member_;
  const AuthTable table_;
  Executor& executor_;
  Logger& logger_;
  MonotonicTime next_warning_ = MonotonicTime::min();  // owned by the executor
};

}  // namespace kvorum::api_v2
