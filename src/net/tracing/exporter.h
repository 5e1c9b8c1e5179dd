#pragma once

#include <memory>
#include <optional>
#include <string>

#include "absl/synchronization/mutex.h"
#include "base/log.h"
#include "base/metrics.h"
#include "net/grpc/channel.h"
#include "net/http/io/system_loop.h"
#include "net/tracing/trace.h"

namespace kvorum::tracing {

/// Sends spans to a collector by OTLP over gRPC, one request at a time. Spans that the collector does not
/// accept are dropped and counted, so that no client ever waits for the collector.
class Exporter {
 public:
  struct Options {
    std::string address;  ///< "HOST:PORT", or a URL
    std::string service_name;
    std::string instance_id;
    int64_t sampled_per_million = 0;  ///< of calls that come without a trace
  };
  /// Borrows the logger and the metrics.
  Exporter(Options options, Logger* logger, metrics::Registry* metrics);
  /// Waits two seconds at most for the last spans to be sent.
  ~Exporter();

  const Options& options() const { return options_; }
  /// Thread-safe.
  void Add(const Spans& spans);

 private:
  // On the loop.
  void Send();
  void NotifyIdle();
  void SendNext();
  std::string RequestWith(std::string_view spans) const;
  void OnResponse(uint64_t count, const absl::Status& status, std::string_view response);

  const Options options_;
  Logger& logger_;
  metrics::Counter& sent_;
  metrics::Counter& dropped_;

  absl::Mutex mutex_;
  Spans waiting_ ABSL_GUARDED_BY(mutex_);

  http::SystemLoop loop_{"tracing"};
  std::optional<grpc::Channel> channel_;  // reset at shutdown
  absl::AnyInvocable<void()> on_idle_;    // set during shutdown, until all spans are sent or time is up
  bool is_sending_ = false;
  bool is_failing_ = false;
};

}  // namespace kvorum::tracing
