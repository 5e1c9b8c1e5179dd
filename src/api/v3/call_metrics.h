#pragma once

#include <array>
#include <atomic>
#include <memory>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "api/v3/services.h"
#include "base/metrics.h"
#include "net/grpc/server.h"

namespace kvorum::api_v3 {

/// The metrics of one method. Constant after registration; the counters are thread-safe.
struct MethodStats {
  static constexpr size_t kCodes = 17;

  const api_methods::Method* method = nullptr;
  metrics::Counter* started = nullptr;
  metrics::Counter* received = nullptr;
  metrics::Counter* sent = nullptr;
  std::array<metrics::Counter*, kCodes> handled{};
  metrics::Histogram* handling = nullptr;  ///< null without --metrics extensive
  /// etcd_server_request_duration_seconds{success, type}; null for methods that etcd does not measure.
  metrics::Histogram* succeeded = nullptr;
  metrics::Histogram* failed = nullptr;
  /// Set for streams that may last for days, whose messages are counted one by one instead of at the end.
  bool counts_itself = false;
};

/// etcd's metrics of gRPC calls (docs/internals/etcd/metrics.md). Thread-safe.
class CallMetrics {
 public:
  /// `options.metrics` must outlive this object.
  explicit CallMetrics(const ServicesOptions& options);

  /// Returns null for an unknown method.
  MethodStats* Find(std::string_view path) {
    const auto found = methods_.find({path.data(), path.size()});
    return found == methods_.end() ? nullptr : found->second.get();
  }
  /// `client_api_version` is null if the client sent none.
  void CountRequest(grpc::MethodKind kind, const std::string_view* client_api_version) {
    (kind == grpc::MethodKind::kUnary ? unary_requests_ : stream_requests_).Count(client_api_version);
  }
  void CountFinished(const MethodStats& stats, const grpc::ServerOptions::Finished& finished);

  // Counters of streams that count themselves (docs/internals/etcd/metrics.md, "Network").
  metrics::Counter& client_received_bytes() { return client_received_bytes_; }
  metrics::Counter& client_sent_bytes() { return client_sent_bytes_; }
  metrics::Family<metrics::Counter>& stream_failures() { return stream_failures_; }
  /// Observes etcd_server_range_duration_seconds.
  metrics::Histogram& range_duration(bool success) { return success ? range_succeeded_ : range_failed_; }

 private:
  /// Counters of etcd_server_client_requests_total for one kind of call. The number of versions is bounded:
  /// versions beyond the first kMaxVersions count as "other".
  class RequestCounter {
   public:
    RequestCounter(metrics::Registry& registry, std::string_view kind);
    void Count(const std::string_view* version);

   private:
    static constexpr size_t kMaxVersions = 64;
    static constexpr size_t kMaxVersionBytes = 64;

    struct Known {
      std::string version;
      metrics::Counter* counter = nullptr;
    };

    /// Returns null for a new version. Takes no lock, because etcd's clients send a version in every call.
    metrics::Counter* Find(std::string_view version) const;
    metrics::Counter& Add(std::string_view version);

    metrics::Family<metrics::Counter>* const family_;
    const std::string kind_;
    metrics::Counter& unknown_;
    absl::Mutex add_mutex_;
    std::array<Known, kMaxVersions + 1> known_;  // constant before known_count_
    std::atomic<size_t> known_count_{0};
  };

  void AddMethods(const ServicesOptions& options);

  /// By the method's name. Constant after construction.
  // Debian 12's Abseil hashes its own view three times as fast as the standard one.
  absl::flat_hash_map<absl::string_view, std::unique_ptr<MethodStats>> methods_;
  metrics::Counter& client_received_bytes_;
  metrics::Counter& client_sent_bytes_;
  metrics::Family<metrics::Counter>& stream_failures_;
  metrics::Histogram& range_succeeded_;
  metrics::Histogram& range_failed_;
  RequestCounter unary_requests_;
  RequestCounter stream_requests_;
};

}  // namespace kvorum::api_v3
