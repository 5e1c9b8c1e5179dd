#include "net/tracing/exporter.h"

#include <utility>

#include "absl/synchronization/notification.h"
#include "base/version.h"
#include "base/wire.h"
#include "net/tracing/otlp_format.h"

namespace kvorum::tracing {
namespace {

constexpr std::chrono::milliseconds kSendInterval(100);
constexpr std::chrono::seconds kSendTimeout(5);
constexpr std::chrono::seconds kLastSendTimeout(2);
/// Collectors take 4 MiB in a request.
constexpr size_t kMaxWaitingBytes = 3 << 20;

std::optional<wire::Field> FindField(std::string_view message, uint32_t number) {
  wire::Reader reader(message);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == number) return field;
  }
  return std::nullopt;
}

}  // namespace

Exporter::Exporter(Options options, Logger* logger, metrics::Registry* metrics)
    : options_(std::move(options)),
      logger_(*logger),
      sent_(metrics->NewCounter("kvorum_tracing_sent_spans_total", "Spans that the collector has accepted.")),
      dropped_(metrics->NewCounter("kvorum_tracing_dropped_spans_total",
                                   "Spans that the collector has rejected, or has not accepted in time.")) {
  loop_.Post([this] {
    channel_.emplace(loop_, grpc::ChannelOptions{.endpoints = {options_.address}});
    SendNext();
  });
}

Exporter::~Exporter() {
  absl::Notification ended;
  loop_.Post([&] {
    on_idle_ = [&] {
      loop_.Post([&] {
        channel_.reset();
        ended.Notify();
      });
    };
    loop_.PostAfter(kLastSendTimeout, [this] { NotifyIdle(); });
    if (!is_sending_) Send();
  });
  ended.WaitForNotification();
  loop_.Stop();
}

void Exporter::Add(const Spans& spans) {
  const absl::MutexLock lock(&mutex_);
  if (waiting_.bytes.size() + spans.bytes.size() > kMaxWaitingBytes) return dropped_.Add(spans.count);
  waiting_.bytes += spans.bytes;
  waiting_.count += spans.count;
}

void Exporter::SendNext() {
  loop_.PostAfter(kSendInterval, [this] {
    if (!is_sending_) Send();
    SendNext();
  });
}

void Exporter::Send() {
  absl::ReleasableMutexLock lock(&mutex_);
  const Spans spans = std::exchange(waiting_, {});
  lock.Release();
  if (spans.count == 0 || !channel_) return NotifyIdle();
  is_sending_ = true;
  channel_->Unary(otlp::kExportMethod, RequestWith(spans.bytes), loop_.clock().Now() + kSendTimeout,
                  [this, count = spans.count](const absl::Status& status, std::string_view response) {
                    is_sending_ = false;
                    OnResponse(count, status, response);
                    if (on_idle_) Send();
                  });
}

void Exporter::NotifyIdle() {
  if (on_idle_) std::exchange(on_idle_, nullptr)();
}

std::string Exporter::RequestWith(std::string_view spans) const {
  std::string resource = Attribute(otlp::kResourceAttributes, "service.name", options_.service_name);
  if (!options_.instance_id.empty())
    resource += Attribute(otlp::kResourceAttributes, "service.instance.id", options_.instance_id);
  std::string scope;
  wire::AppendBytes(scope, otlp::kScopeName, "kvorum");
  wire::AppendBytes(scope, otlp::kScopeVersion, kKvorumVersion);
  std::string scope_spans;
  wire::AppendBytes(scope_spans, otlp::kScope, scope);
  scope_spans += spans;
  std::string resource_spans;
  wire::AppendBytes(resource_spans, otlp::kResource, resource);
  wire::AppendBytes(resource_spans, otlp::kScopeSpans, scope_spans);
  std::string request;
  wire::AppendBytes(request, otlp::kRequestResourceSpans, resource_spans);
  return request;
}

void Exporter::OnResponse(uint64_t count, const absl::Status& status, std::string_view response) {
  uint64_t lost = status.ok() ? 0 : count;
  if (const std::optional<wire::Field> partial = FindField(response, otlp::kResponsePartialSuccess))
    lost = std::min(count,
                    FindField(partial->bytes, otlp::kPartialSuccessRejected).value_or(wire::Field()).varint);
  sent_.Add(count - lost);
  dropped_.Add(lost);
  if (std::exchange(is_failing_, lost > 0) || lost == 0 || absl::IsCancelled(status)) return;
  KVORUM_LOG(logger_, kWarn, "the collector is not accepting spans; dropping them",
             {"address", options_.address}, {"error", status});
}

}  // namespace kvorum::tracing
