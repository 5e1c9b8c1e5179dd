#include "api/v3/call_trace.h"

namespace kvorum::api_v3 {

std::unique_ptr<tracing::Trace> Tracing::Begin(const grpc::CallInfo& info) const {
  return tracing::Trace::Begin(info.Find("traceparent"), info.Find("tracestate"),
                               exporter.options().sampled_per_million);
}

void TraceWrite(tracing::Trace& trace, const replication::StageTimes& stage_times, MonotonicTime proposed,
                uint64_t index) {
  const auto [appended, durable, committed] = stage_times.Of(index);
  if (!appended || !committed) return;
  const MonotonicTime now = SystemClock().Now();
  trace.AddAttribute("kvorum.log_index", static_cast<int64_t>(index));
  trace.AddStage("queue", proposed, *appended);
  // The entry may have been committed before this member's disk has synced.
  trace.AddStage("log", *appended, durable.value_or(now));
  trace.AddStage("replication", *appended, *committed);
  trace.AddStage("apply", *committed, now);
}

}  // namespace kvorum::api_v3
