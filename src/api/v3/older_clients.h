#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/clock.h"
#include "base/metrics.h"

namespace kvorum::api_v3 {

/// Records the calls that only --older-clients admits, so that an operator can tell who depends on that
/// setting. Thread-safe.
class OlderClients {
 public:
  static constexpr size_t kMaxAddresses = 8;

  /// Both are borrowed. The metrics must not be read after this object is destroyed.
  OlderClients(const Clock* clock, metrics::Registry* metrics);

  /// `remote` is the caller's address with the port.
  void Record(std::string_view remote);
  /// The last few distinct addresses without ports, the most recent first. Only for administrators.
  std::vector<std::string> addresses() const;

 private:
  double IdleSeconds() const;

  const Clock& clock_;
  metrics::Counter& calls_;

  mutable absl::Mutex mutex_;
  MonotonicTime idle_since_ ABSL_GUARDED_BY(mutex_);
  std::vector<std::string> addresses_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::api_v3
