#pragma once

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "admission/client.h"
#include "api/v3/gate.h"
#include "api/v3/response_header.h"
#include "api/v3/services.h"
#include "auth/passwords.h"
#include "base/thread_executor.h"

namespace kvorum::api_v3 {

/// One method: for whom it is, and its metrics. Constant after registration; the counters are thread-safe.
struct MethodStats {
  static constexpr size_t kCodes = 17;

  std::string path;  ///< "/etcdserverpb.KV/Range"
  Door door;
  metrics::Counter* started = nullptr;
  metrics::Counter* received = nullptr;
  metrics::Counter* sent = nullptr;
  std::array<metrics::Counter*, kCodes> handled{};
  metrics::Histogram* handling = nullptr;  ///< null without --metrics extensive
  /// etcd_server_request_duration_seconds{success, type}; null for methods that etcd does not measure.
  metrics::Histogram* succeeded = nullptr;
  metrics::Histogram* failed = nullptr;
  /// A stream that counts its messages as they pass, for it may last for days.
  bool counts_itself = false;
};

/// What all services share. Thread-safe: constant after construction, apart from what a lock guards.
class Services::Core {
 public:
  explicit Core(const ServicesOptions& options);

  const ServicesOptions& options() const { return options_; }
  member::Member& member() const { return *options_.member; }
  MonotonicTime Now() const { return options_.clock->Now(); }
  Logger& logger() const { return *options_.logger; }
  ResponseHeader header() const { return header_.With(member().leader()); }
  const Gate& gate() const { return gate_; }
  auth::Passwords& passwords() { return passwords_; }
  /// Whether a method is for the caller, and he has not used up what he may ask for. While authentication is
  /// on.
  absl::Status AdmitUser(const grpc::CallInfo& info, Audience audience, size_t request_bytes) const;
  /// Who is charged for a call: its user, or else its connection. Null without admission. On the call's loop.
  admission::Client* ClientOf(const grpc::CallInfo& info) const;
  /// Writes what came of a request, where there is an audit log.
  void Audit(const grpc::CallInfo& info, std::string_view request, const absl::Status& status) const {
    if (options_.audit != nullptr) WriteAudit(info, request, status);
  }

  /// The checks before each call, in the order of docs/reference/v3-api.md, "Order of checks", as far as they
  /// need no message.
  absl::Status Admit(const grpc::CallInfo& info, grpc::MethodKind kind);
  void Finished(const grpc::ServerOptions::Finished& finished);

  /// Null for a method that is none of ours.
  MethodStats* Find(std::string_view path);

  /// The earlier of the call's own deadline and now + the member's request time-out.
  MonotonicTime Deadline(const grpc::CallInfo& info, MonotonicTime now) const;

  /// Where long reads run, so that no I/O loop stands still for them.
  Executor& bulk_executor();
  /// Where the whole database is read, which may take minutes: apart from the ranges.
  Executor& snapshot_executor() { return *snapshot_executor_; }
  void StopReaders();

  // Counters of streams that count themselves (docs/reference/metrics.md, "Network").
  metrics::Counter& client_received_bytes() { return client_received_bytes_; }
  metrics::Counter& client_sent_bytes() { return client_sent_bytes_; }
  metrics::Family<metrics::Counter>& stream_failures() { return stream_failures_; }
  /// Observes etcd_server_range_duration_seconds.
  metrics::Histogram& range_duration(bool success) { return success ? range_succeeded_ : range_failed_; }

 private:
  /// Counters of etcd_server_client_requests_total for one kind of call. The number of versions is bounded:
  /// what comes after kMaxVersions distinct ones counts as "other".
  class RequestCounter {
   public:
    RequestCounter(metrics::Family<metrics::Counter>* family, std::string_view kind);
    void Count(const std::string_view* version);

   private:
    static constexpr size_t kMaxVersions = 64;
    static constexpr size_t kMaxVersionBytes = 64;

    struct Known {
      std::string version;
      metrics::Counter* counter = nullptr;
    };

    /// Null where it was not counted yet. Takes no lock: etcd's clients name their version in each call.
    metrics::Counter* Find(std::string_view version) const;
    metrics::Counter& Add(std::string_view version);

    metrics::Family<metrics::Counter>* const family_;
    const std::string kind_;
    metrics::Counter& unknown_;
    absl::Mutex add_mutex_;
    std::array<Known, kMaxVersions + 1> known_;  // constant before known_count_
    std::atomic<size_t> known_count_{0};
  };

  void AddMethods();
  void WriteAudit(const grpc::CallInfo& info, std::string_view request, const absl::Status& status) const;
  bool Capable();

  const ServicesOptions options_;
  const ResponseHeader header_;
  const Gate gate_;
  /// By path, which the value holds. Constant after construction.
  absl::flat_hash_map<std::string_view, std::unique_ptr<MethodStats>> methods_;
  metrics::Counter& client_received_bytes_;
  metrics::Counter& client_sent_bytes_;
  metrics::Family<metrics::Counter>& stream_failures_;
  metrics::Histogram& range_succeeded_;
  metrics::Histogram& range_failed_;
  RequestCounter unary_requests_;
  RequestCounter stream_requests_;
  // Whether the cluster's version is one that we know, as of its change of that number. Written by whoever
  // sees a newer one, the number last.
  std::atomic<bool> capable_{true};
  std::atomic<uint64_t> capable_at_{0};
  std::atomic<size_t> next_bulk_{0};
  // Last: their tasks use the rest.
  std::vector<std::unique_ptr<Worker>> bulk_;
  const std::unique_ptr<Worker> snapshot_executor_ = options_.start_worker("read-snapshot");
  const std::unique_ptr<Worker> password_executor_ = options_.start_worker("password");
  auth::Passwords passwords_;
};

using Core = Services::Core;

// One function a service; each adds its methods to the server.
void RegisterKv(Core* core, grpc::Server* server);
void RegisterWatch(Core* core, grpc::Server* server);
void RegisterLease(Core* core, grpc::Server* server);
void RegisterCluster(Core* core, grpc::Server* server);
void RegisterMaintenance(Core* core, grpc::Server* server);
void RegisterAuth(Core* core, grpc::Server* server);
void RegisterSnapshot(Core* core, grpc::Server* server);
void RegisterLock(Core* core, grpc::Server* server);
void RegisterElection(Core* core, grpc::Server* server);
void RegisterHistory(Core* core, grpc::Server* server);
void RegisterConsole(Core* core, grpc::Server* server);
void RegisterSettings(Core* core, grpc::Server* server);

}  // namespace kvorum::api_v3
