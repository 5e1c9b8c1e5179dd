#pragma once

#include <cstdint>
#include <memory>

#include "consensus/replication/stage_times.h"
#include "net/grpc/server.h"
#include "net/tracing/exporter.h"

namespace kvorum::api_v3 {

/// The state of distributed tracing. Thread-safe.
struct Tracing {
  tracing::Exporter exporter;

  /// Null unless the call is sampled.
  std::unique_ptr<tracing::Trace> Begin(const grpc::CallInfo& info) const;
};

/// Adds the stages of a write that was proposed at `proposed`, and has just been applied as entry `index`.
void TraceWrite(tracing::Trace& trace, const replication::StageTimes& stage_times, MonotonicTime proposed,
                uint64_t index);

}  // namespace kvorum::api_v3
