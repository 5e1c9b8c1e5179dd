#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/clock.h"

namespace kvorum::tracing {

/// The caller's span. IDs are in bytes.
struct Parent {
  std::string trace_id;
  std::string span_id;
  bool is_sampled = false;
};
/// Parses the header `traceparent`. Returns nullopt for malformed input.
std::optional<Parent> ParseTraceParent(std::string_view text);

/// Encoded for `field` of a span or a resource.
std::string Attribute(uint32_t field, std::string_view key, std::string_view value);

/// Encoded as the spans of a scope.
struct Spans {
  std::string bytes;
  uint64_t count = 0;
};

/// The span of one gRPC call on the server, and those of its stages. For one thread at a time.
class Trace {
 public:
  /// Returns null unless the call is sampled. A valid `traceparent` decides, and otherwise `per_million`. The
  /// headers may be null.
  static std::unique_ptr<Trace> Begin(const std::string_view* traceparent, const std::string_view* tracestate,
                                      int64_t per_million);

  void AddStage(std::string_view name, MonotonicTime begin, MonotonicTime end);
  void AddAttribute(std::string_view key, int64_t value);
  /// The last call. `method`: "/etcdserverpb.KV/Put".
  Spans End(std::string_view method, MonotonicTime begin, MonotonicTime end, const absl::Status& status);

 private:
  Trace(Parent parent, std::string_view state);
  std::string Span(std::string_view id, std::string_view parent_id, std::string_view name,
                   MonotonicTime begin, MonotonicTime end) const;
  void Add(std::string_view span);

  const Parent parent_;
  const std::string state_;
  const std::string id_;
  const std::chrono::nanoseconds
      wall_offset_;  // the wall clock is read once, so that the stages fit together
  std::string attributes_;
  Spans spans_;
};

}  // namespace kvorum::tracing
