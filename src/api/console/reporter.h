#pragma once

#include <string>

#include "absl/functional/any_invocable.h"
#include "api/console/measurements.h"
#include "base/periodic.h"
#include "net/http/client/client.h"
#include "node/member/member.h"

namespace kvorum::console {

/// Keeps this member's measurements of the last hour, and puts those of all members together with the
/// cluster's health. Thread-safe.
class Reporter {
 public:
  struct Options {
    member::Member* member = nullptr;
    metrics::Registry* metrics = nullptr;
    http::Client* client = nullptr;      ///< to other members
    Executor* executor = nullptr;        ///< takes the samples; has stopped when this is destroyed
    Executor* quick_executor = nullptr;  ///< likewise, and never waits for a disk
  };
  /// Everything is borrowed.
  explicit Reporter(const Options& options);

  /// Starts sampling.
  void Start();
  kvorumpb::Measurements Since(int64_t unix_seconds) const { return ring_.Since(unix_seconds); }

  /// Polls all members. `done` gets a kvorumpb.MembersResponse without a header, once, on any thread, within
  /// seconds.
  void Report(int64_t since_unix_seconds, absl::AnyInvocable<void(std::string body)> done);

 private:
  void Measure();
  void Fetch(const cluster::Member& other, int64_t since_unix_seconds,
             absl::AnyInvocable<void(absl::StatusOr<kvorumpb::Measurements>)> done) const;

  const Options options_;
  MeasurementRing ring_;
  // Owned by the executor.
  Sampler sampler_;
  Periodic timer_;
  MonotonicTime measured_{};
};

}  // namespace kvorum::console
