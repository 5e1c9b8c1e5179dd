#pragma once

#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "base/executor.h"
#include "console/measurements.h"
#include "http/client/client.h"
#include "http/handler.h"
#include "member/member.h"

namespace kvorum::console {

/// Tells how this member is and was, and asks the others, over their peer URLs: members of etcd do not know.
/// Thread-safe.
class Reporter {
 public:
  struct Options {
    member::Member* member = nullptr;
    metrics::Registry* metrics = nullptr;
    http::Client* client = nullptr;  ///< to other members
    Executor* executor = nullptr;    ///< takes the samples; has stopped when this is destroyed
  };
  /// Everything is borrowed.
  explicit Reporter(const Options& options);

  /// From now on measures.
  void Start();

  /// The members' reports as kvorumpb.MembersResponse without a header. `done` runs once, on any thread,
  /// within two seconds.
  void Report(int64_t since_unix_seconds, absl::AnyInvocable<void(std::string body)> done);

  /// What other members ask, on the peer listener: GET /kvorum/report?since=N. The rest is `next`'s,
  /// borrowed.
  std::unique_ptr<http::Handler> NewPeerHandler(http::Handler* next);

 private:
  class PeerHandler;

  void Measure();
  kvorumpb::MemberReport Own(int64_t since_unix_seconds) const;

  const Options options_;
  const WallTime started_;
  MeasurementRing ring_;
  Sampler sampler_;           // of the executor
  MonotonicTime measured_{};  // likewise
};

}  // namespace kvorum::console
