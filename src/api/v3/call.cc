#include "api/v3/call.h"

#include "api/v3/errors.h"
#include "api/v3/first_key.h"
#include "api/v3/request_stats.h"
#include "api/v3/reserved_source.h"
#include "base/status.h"
#include "base/wire.h"
#include "store/apply/errors.h"
#include "store/quotas/enforcer.h"

namespace kvorum::api_v3 {
namespace {

bool IsSet(std::string_view request, uint32_t flag) {
  bool set = false;
  wire::Reader reader(request);
  for (wire::Field field; reader.Next(&field);) {
    if (field.number == flag && field.type == wire::Type::kVarint) set = field.varint != 0;
  }
  return set;
}

}  // namespace

void Call::Reply(int64_t revision, uint64_t term, std::string_view body) {
  revision_ = revision;
  const ResponseHeader header = core_->header();
  const size_t size = header.Size(revision, term) + body.size();
  call_->Reply(size, [&](char* out) {
    out = header.Put(out, revision, term);
    if (!body.empty()) std::memcpy(out, body.data(), body.size());
  });
  Measure(absl::OkStatus(), body, size, 0);
}

void Call::ReplyWithBody(int64_t revision, uint64_t term, std::string body) {
  if (!has_reservation() || std::ssize(body) <= admission::ResponseMemory::kUnreservedBytes)
    return Reply(revision, term, body);
  std::string head;
  core_->header().Append(head, revision, term);
  Reply(SourceOf(std::move(head), std::move(body)), 0, revision);
}

MonotonicTime Call::ReplyInPlace(size_t size, int64_t count, absl::FunctionRef<void(char* out)> fill) {
  call_->Reply(size, fill);
  return Measure(absl::OkStatus(), {}, size, count);
}

void Call::Reply(grpc::Payload response, int64_t count) {
  const size_t size = response.size();
  call_->Reply(std::move(response));
  Measure(absl::OkStatus(), {}, size, count);
}

void Call::Reply(std::unique_ptr<grpc::MessageSource> response, int64_t count, int64_t written_revision) {
  revision_ = written_revision;
  const size_t size = response->size();
  if (has_reservation())
    response = WithReservation(std::move(response), std::move(reservation_), *client_, loop_->clock());
  call_->Reply(std::move(response));
  Measure(absl::OkStatus(), {}, size, count);
}

void Call::Fail(const absl::Status& internal) {
  is_over_quota_ = internal == apply::NoSpaceError() || quotas::IsQuotaExceeded(internal);
  if (client_ != nullptr && internal == apply::NoSpaceError()) client_->admission().OnQuotaExceeded();
  FailWith(ToClientError(internal));
}

void Call::Refuse() {
  if (client_ != nullptr) client_->CountRefusal();
  FailWith(admission::OverloadError());
}

void Call::FailWith(const absl::Status& status) {
  call_->Fail(status);
  Measure(status, {}, 0, 0);
}

MonotonicTime Call::Measure(const absl::Status& status, std::string_view body, size_t size, int64_t count) {
  const MonotonicTime now = core_->Now();
  const auto elapsed = now - start_;
  core_->auditor().Record(call_->info(), call_->request(), status, revision_);
  if (client_ != nullptr) {
    const std::string_view request = call_->request();
    client_->Count({.requests = 1,
                    .cost = admission::kRequestCost + cost_ + admission::TransferCost(request.size() + size),
                    .written_bytes = status.ok() ? static_cast<int64_t>(written_bytes_) : 0,
                    .sent_bytes = static_cast<int64_t>(size),
                    .refused = is_over_quota_ ? 1 : 0},
                   now, [&] { return FirstKeyOf(*stats_->method, request); });
  }
  if (trace_ != nullptr)
    core_->options().tracing->exporter.Add(trace_->End(stats_->method->name, start_, now, status));
  if (metrics::Histogram* histogram = status.ok() ? stats_->succeeded : stats_->failed)
    histogram->Observe(elapsed);
  const auto limit = core_->options().warning_unary_request_duration;
  const bool slow = elapsed > limit;
  // A client with a much shorter deadline than the limit cannot blame the cluster.
  const bool is_too_late = slow || (elapsed > limit / 10 &&
                                    (cancelled() || now >= info().deadline.value_or(MonotonicTime::max())));
  // The lack of a leader is a problem of its own.
  if (status.ok() ? is_too_late || index_ != 0 : is_too_late && member().status().leader != MemberId(0)) {
    core_->latency().Observe(*stats_->method, {.start = start_,
                                               .confirmation = confirmation_,
                                               .ready = ready_,
                                               .end = now,
                                               .index = index_,
                                               .bytes = call_->request().size() + size,
                                               .cost = cost_,
                                               .is_slow = is_too_late,
                                               .has_failed = !status.ok(),
                                               .awaited = awaited_});
  }
  if (!slow && !core_->logger().Enabled(LogLevel::kDebug)) return now;
  LogRequestStats(core_->logger(), slow ? LogLevel::kWarn : LogLevel::kDebug,
                  {.method = stats_->method->name,
                   .remote = call_->info().remote,
                   .duration = elapsed,
                   .request = call_->request(),
                   .body = body,
                   .response_size = size,
                   .response_count = count});
  return now;
}

void Admit(Call call, const AccessRule& rule, std::function<void(Call)> implementation) {
  auto begin = [audience = rule.audience, implementation = std::move(implementation)](Call known) {
    if (known.core().gate().closed()) {
      known.ChargeToUser();
      const absl::Status admitted =
          known.core().admission().AdmitUser(known.info(), audience, known.request().size());
      if (!admitted.ok()) return known.Fail(admitted);
    }
    implementation(std::move(known));
  };
  const bool serializable = rule.serializable_field != 0 && IsSet(call.request(), rule.serializable_field);
  if (call.core().gate().Confirms(call.info(), serializable ? Confirmation::kNone : rule.confirmation)) {
    return WhenReadConfirmed(std::move(call), std::move(begin));
  }
  begin(std::move(call));
}

}  // namespace kvorum::api_v3
