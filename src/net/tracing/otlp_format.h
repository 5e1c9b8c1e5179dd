#pragma once

#include <cstdint>
#include <string_view>

namespace kvorum::tracing::otlp {

// The part of the OpenTelemetry protocol 1.x that is written here: the field numbers of each message.

inline constexpr std::string_view kExportMethod =
    "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

inline constexpr uint32_t kRequestResourceSpans = 1;
inline constexpr uint32_t kResponsePartialSuccess = 1;
inline constexpr uint32_t kPartialSuccessRejected = 1;

inline constexpr uint32_t kResource = 1;
inline constexpr uint32_t kResourceAttributes = 1;
inline constexpr uint32_t kScopeSpans = 2;
inline constexpr uint32_t kScope = 1;
inline constexpr uint32_t kScopeName = 1;
inline constexpr uint32_t kScopeVersion = 2;
inline constexpr uint32_t kSpans = 2;

inline constexpr uint32_t kSpanTraceId = 1;
inline constexpr uint32_t kSpanId = 2;
inline constexpr uint32_t kSpanTraceState = 3;
inline constexpr uint32_t kSpanParentId = 4;
inline constexpr uint32_t kSpanName = 5;
inline constexpr uint32_t kSpanKind = 6;
inline constexpr uint32_t kSpanStart = 7;
inline constexpr uint32_t kSpanEnd = 8;
inline constexpr uint32_t kSpanAttributes = 9;
inline constexpr uint32_t kSpanStatus = 15;
inline constexpr uint64_t kKindInternal = 1;
inline constexpr uint64_t kKindServer = 2;

inline constexpr uint32_t kStatusMessage = 2;
inline constexpr uint32_t kStatusCode = 3;
inline constexpr uint64_t kCodeError = 2;

inline constexpr uint32_t kAttributeKey = 1;
inline constexpr uint32_t kAttributeValue = 2;
inline constexpr uint32_t kStringValue = 1;
inline constexpr uint32_t kIntValue = 3;

}  // namespace kvorum::tracing::otlp
