#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "api/methods/methods.h"
#include "base/clock.h"
#include "base/metrics.h"
#include "base/vital_metrics.h"
#include "consensus/replication/stage_times.h"
#include "net/admission/cost.h"

namespace kvorum::api_v3 {

/// Divides the time of each write, and of each slow request, into the stages of health::Stages. Thread-safe.
class RequestLatency {
 public:
  /// Both must outlive this object. Without `stage_times`, writes are not measured.
  RequestLatency(metrics::Registry& registry, const replication::StageTimes* stage_times);

  /// What a request has last waited for, after its admission.
  enum class Awaited : uint8_t { kNothing, kConfirmation, kCommit };
  /// A request that has succeeded, or that has failed after a long time.
  struct Request {
    MonotonicTime start;
    std::chrono::nanoseconds confirmation{0};  ///< waiting for a linearizable read
    MonotonicTime ready;                       ///< after the confirmation and the admission
    MonotonicTime end;
    uint64_t index = 0;  ///< of a write's entry; 0 for a read
    size_t bytes = 0;    ///< of the request and the response
    admission::Cost cost = 0;
    bool is_slow = false;  ///< or its client has given up
    bool has_failed = false;
    Awaited awaited = Awaited::kNothing;
  };
  /// Ignores methods that name no key, or that wait by design.
  void Observe(const api_methods::Method& method, const Request& request) const;

 private:
  using Histograms = std::array<metrics::Histogram*, metrics::vital::kStages.size()>;

  const replication::StageTimes* const stage_times_;
  Histograms writes_{};
  Histograms slow_{};
  metrics::Histogram& slow_large_;
};

}  // namespace kvorum::api_v3
