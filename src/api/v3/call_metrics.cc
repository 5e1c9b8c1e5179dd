#include "api/v3/call_metrics.h"

#include <span>

#include "api/v3/errors.h"
#include "base/vital_metrics.h"
#include "proto/console.pb.h"
#include "proto/history.pb.h"
#include "proto/rpc.pb.h"
#include "proto/shadow.pb.h"
#include "proto/v3election.pb.h"
#include "proto/v3lock.pb.h"

namespace kvorum::api_v3 {
namespace {

constexpr double kRequestStart = 0.001;  // docs/internals/etcd/metrics.md, "Server"
constexpr size_t kRequestBuckets = 14;
constexpr double kRangeStart = 0.0001;
constexpr size_t kRangeBuckets = 20;

std::string_view KindName(bool client_streams, bool server_streams) {
  if (client_streams) return server_streams ? "bidi_stream" : "client_stream";
  return server_streams ? "server_stream" : "unary";
}

metrics::Histogram& RangeDuration(metrics::Registry& registry, const std::string& success) {
  return registry
      .NewHistogramFamily("etcd_server_range_duration_seconds", "The latency distributions of txn.Range",
                          {"success"}, kRangeStart, 2, kRangeBuckets)
      .With({success});
}

}  // namespace

CallMetrics::RequestCounter::RequestCounter(metrics::Registry& registry, std::string_view kind)
    : family_(&registry.NewCounterFamily("etcd_server_client_requests_total",
                                         "The total number of client requests per client version.",
                                         {"type", "client_api_version"})),
      kind_(kind),
      unknown_(family_->With({kind_, "unknown"})) {}

void CallMetrics::RequestCounter::Count(const std::string_view* version) {
  if (version == nullptr) {
    unknown_.Add();
    return;
  }
  metrics::Counter* const counter = Find(*version);
  (counter != nullptr ? *counter : Add(*version)).Add();
}

metrics::Counter* CallMetrics::RequestCounter::Find(std::string_view version) const {
  for (const Known& known : std::span(known_).first(known_count_.load(std::memory_order_acquire))) {
    if (known.version == version) return known.counter;
  }
  return nullptr;
}

metrics::Counter& CallMetrics::RequestCounter::Add(std::string_view version) {
  absl::MutexLock lock(&add_mutex_);
  if (metrics::Counter* counter = Find(version)) return *counter;
  const size_t count = known_count_.load(std::memory_order_relaxed);
  const std::string label(count < kMaxVersions && version.size() <= kMaxVersionBytes ? version : "other");
  if (metrics::Counter* counter = Find(label)) return *counter;
  known_[count] = {.version = label, .counter = &family_->With({kind_, label})};
  known_count_.store(count + 1, std::memory_order_release);
  return *known_[count].counter;
}

CallMetrics::CallMetrics(const ServicesOptions& options)
    : client_received_bytes_(
          options.metrics->NewCounter("etcd_network_client_grpc_received_bytes_total",
                                      "The total number of bytes received from grpc clients.")),
      client_sent_bytes_(options.metrics->NewCounter("etcd_network_client_grpc_sent_bytes_total",
                                                     "The total number of bytes sent to grpc clients.")),
      stream_failures_(options.metrics->NewCounterFamily(
          "etcd_network_server_stream_failures_total",
          "The total number of stream failures from the local server.", {"Type", "API"})),
      range_succeeded_(RangeDuration(*options.metrics, "true")),
      range_failed_(RangeDuration(*options.metrics, "false")),
      unary_requests_(*options.metrics, "unary"),
      stream_requests_(*options.metrics, "stream") {
  AddMethods(options);
}

/// As in etcd, the series of all methods exist from the start, including those of unimplemented methods.
void CallMetrics::AddMethods(const ServicesOptions& options) {
  metrics::Registry& registry = *options.metrics;
  const std::vector<std::string> labels = {"grpc_type", "grpc_service", "grpc_method"};
  auto& started = registry.NewCounterFamily("grpc_server_started_total",
                                            "Total number of RPCs started on the server.", labels);
  auto& received =
      registry.NewCounterFamily("grpc_server_msg_received_total",
                                "Total number of RPC stream messages received on the server.", labels);
  auto& sent = registry.NewCounterFamily("grpc_server_msg_sent_total",
                                         "Total number of gRPC stream messages sent by the server.", labels);
  auto& handled = registry.NewCounterFamily(
      "grpc_server_handled_total",
      "Total number of RPCs completed on the server, regardless of success or failure.",
      {"grpc_type", "grpc_service", "grpc_method", "grpc_code"});
  auto& duration = registry.NewHistogramFamily(metrics::vital::kRequests,
                                               "Response latency in seconds for each type of request.",
                                               {"type", "success"}, kRequestStart, 2, kRequestBuckets);

  auto add = [&](std::string_view service, std::string_view method, std::string_view kind) {
    const std::vector<std::string> values = {std::string(kind), std::string(service), std::string(method)};
    auto stats = std::make_unique<MethodStats>();
    stats->method = api_methods::FindMethod(fmt::format("/{}/{}", service, method));
    KVORUM_CHECK(stats->method != nullptr, "{}/{} has no row in api/methods", service, method);
    stats->started = &started.With(values);
    stats->received = &received.With(values);
    stats->sent = &sent.With(values);
    for (size_t code = 0; code < MethodStats::kCodes; ++code) {
      std::vector<std::string> with_code = values;
      with_code.emplace_back(CodeName(static_cast<absl::StatusCode>(code)));
      stats->handled[code] = &handled.With(with_code);
    }
    if (options.extensive_metrics) {
      stats->handling =
          &registry
               .NewHistogramFamily("grpc_server_handling_seconds",
                                   "Histogram of response latency (seconds) of gRPC that had been "
                                   "application-level handled by the server.",
                                   labels,
                                   std::vector<double>{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10})
               .With(values);
    }
    if (const std::string_view type = stats->method->traits.duration_label; !type.empty()) {
      stats->succeeded = &duration.With({std::string(type), "true"});
      stats->failed = &duration.With({std::string(type), "false"});
    }
    const std::string_view path = stats->method->name;
    methods_.emplace(absl::string_view(path.data(), path.size()), std::move(stats));
  };

  for (const auto* file :
       {etcdserverpb::RangeRequest::descriptor()->file(), v3lockpb::LockRequest::descriptor()->file(),
        v3electionpb::LeaderRequest::descriptor()->file(), kvorumpb::AtRequest::descriptor()->file(),
        kvorumpb::SessionRequest::descriptor()->file(), kvorumpb::EvidenceRequest::descriptor()->file()}) {
    for (int s = 0; s < file->service_count(); ++s) {
      const auto* service = file->service(s);
      for (int m = 0; m < service->method_count(); ++m) {
        const auto* method = service->method(m);
        add(service->full_name(), method->name(),
            KindName(method->client_streaming(), method->server_streaming()));
      }
    }
  }
  add("grpc.health.v1.Health", "Check", "unary");
  add("grpc.health.v1.Health", "Watch", "server_stream");
}

void CallMetrics::CountFinished(const MethodStats& stats, const grpc::ServerOptions::Finished& finished) {
  const auto code = static_cast<size_t>(finished.code);
  stats.handled[code < MethodStats::kCodes ? code : static_cast<size_t>(absl::StatusCode::kUnknown)]->Add();
  if (stats.handling != nullptr) stats.handling->Observe(finished.duration);
  if (stats.counts_itself) return;
  stats.received->Add(finished.messages_received);
  stats.sent->Add(finished.messages_sent);
  client_received_bytes_.Add(finished.bytes_received);
  client_sent_bytes_.Add(finished.bytes_sent);
}

}  // namespace kvorum::api_v3
