#include "net/tracing/trace.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "base/random.h"
#include "base/utf8.h"
#include "base/wire.h"
#include "net/tracing/otlp_format.h"

namespace kvorum::tracing {
namespace {

constexpr size_t kMaxStateBytes = 512;
constexpr size_t kMaxMessageBytes = 512;

Random& ThreadRandom() {
  thread_local Random random(SystemEntropy());
  return random;
}

void AppendLittleEndian(std::string& out, uint64_t value) {
  for (int i = 0; i < 8; ++i, value >>= 8) out.push_back(static_cast<char>(value));
}

std::string NewSpanId() {
  std::string id;
  AppendLittleEndian(id, ThreadRandom().Next() | 1);
  return id;
}

bool IsHex(std::string_view text) {
  return std::ranges::all_of(text,
                             [](char c) { return absl::ascii_isxdigit(static_cast<unsigned char>(c)); });
}

bool IsId(std::string_view text) {
  return IsHex(text) && text.find_first_not_of('0') != std::string_view::npos;
}

std::string FromHex(std::string_view text) { return absl::HexStringToBytes({text.data(), text.size()}); }

std::string Pair(uint32_t field, std::string_view key, std::string_view encoded_value) {
  std::string pair;
  wire::AppendBytes(pair, otlp::kAttributeKey, key);
  wire::AppendBytes(pair, otlp::kAttributeValue, encoded_value);
  std::string encoded;
  wire::AppendBytes(encoded, field, pair);
  return encoded;
}

/// The other codes are mistakes of the client, which OpenTelemetry does not count against a server.
bool IsFaultOfServer(absl::StatusCode code) {
  using enum absl::StatusCode;
  return code == kUnknown || code == kDeadlineExceeded || code == kUnimplemented || code == kInternal ||
         code == kUnavailable || code == kDataLoss;
}

/// A collector rejects a whole request for one text that is not UTF-8.
std::string_view IfFit(std::string_view text, size_t max_bytes) {
  return text.size() <= max_bytes && IsUtf8(text) ? text : "";
}

}  // namespace

std::optional<Parent> ParseTraceParent(std::string_view text) {
  // "00-TRACE-SPAN-01". Later versions may have more parts.
  constexpr size_t kSize = 55;
  if (text.size() < kSize || text[2] != '-' || text[35] != '-' || text[52] != '-') return std::nullopt;
  const std::string_view version = text.substr(0, 2);
  const std::string_view trace = text.substr(3, 32);
  const std::string_view span = text.substr(36, 16);
  const std::string_view flags = text.substr(53, 2);
  if (!IsHex(version) || FromHex(version) == "\xff" || !IsId(trace) || !IsId(span) || !IsHex(flags))
    return std::nullopt;
  if (text.size() > kSize && (version == "00" || text[kSize] != '-')) return std::nullopt;
  return Parent{
      .trace_id = FromHex(trace), .span_id = FromHex(span), .is_sampled = (FromHex(flags)[0] & 1) != 0};
}

std::string Attribute(uint32_t field, std::string_view key, std::string_view value) {
  std::string encoded;
  wire::AppendBytes(encoded, otlp::kStringValue, value);
  return Pair(field, key, encoded);
}

std::unique_ptr<Trace> Trace::Begin(const std::string_view* traceparent, const std::string_view* tracestate,
                                    int64_t per_million) {
  if (std::optional<Parent> parent = traceparent == nullptr ? std::nullopt : ParseTraceParent(*traceparent)) {
    if (!parent->is_sampled) return nullptr;
    return std::unique_ptr<Trace>(
        new Trace(*std::move(parent), tracestate == nullptr ? "" : IfFit(*tracestate, kMaxStateBytes)));
  }
  if (!ThreadRandom().OneIn(static_cast<uint64_t>(per_million), 1'000'000)) return nullptr;
  return std::unique_ptr<Trace>(new Trace({.trace_id = NewSpanId() + NewSpanId()}, ""));
}

Trace::Trace(Parent parent, std::string_view state)
    : parent_(std::move(parent)),
      state_(state),
      id_(NewSpanId()),
      wall_offset_(SystemClock().WallNow().time_since_epoch() - SystemClock().Now().time_since_epoch()) {}

std::string Trace::Span(std::string_view id, std::string_view parent_id, std::string_view name,
                        MonotonicTime begin, MonotonicTime end) const {
  std::string span;
  wire::AppendBytes(span, otlp::kSpanTraceId, parent_.trace_id);
  wire::AppendBytes(span, otlp::kSpanId, id);
  wire::AppendBytes(span, otlp::kSpanTraceState, state_);
  wire::AppendBytes(span, otlp::kSpanParentId, parent_id);
  wire::AppendBytes(span, otlp::kSpanName, name);
  wire::AppendUint(span, otlp::kSpanKind, id == id_ ? otlp::kKindServer : otlp::kKindInternal);
  for (const auto& [field, time] :
       {std::pair(otlp::kSpanStart, begin), {otlp::kSpanEnd, std::max(begin, end)}}) {
    wire::AppendVarint(span, wire::Tag(field, wire::Type::kFixed64));
    AppendLittleEndian(span, static_cast<uint64_t>((time.time_since_epoch() + wall_offset_).count()));
  }
  return span;
}

void Trace::Add(std::string_view span) {
  wire::AppendBytes(spans_.bytes, otlp::kSpans, span);
  ++spans_.count;
}

void Trace::AddStage(std::string_view name, MonotonicTime begin, MonotonicTime end) {
  Add(Span(NewSpanId(), id_, name, begin, end));
}

void Trace::AddAttribute(std::string_view key, int64_t value) {
  std::string encoded;
  wire::AppendUint(encoded, otlp::kIntValue, static_cast<uint64_t>(value));
  attributes_ += Pair(otlp::kSpanAttributes, key, encoded);
}

Spans Trace::End(std::string_view method, MonotonicTime begin, MonotonicTime end,
                 const absl::Status& status) {
  const std::string_view name = method.substr(1);
  const size_t slash = name.find('/');
  AddAttribute("rpc.grpc.status_code", static_cast<int64_t>(status.code()));
  std::string span = Span(id_, parent_.span_id, name, begin, end) + attributes_;
  span += Attribute(otlp::kSpanAttributes, "rpc.system", "grpc");
  span += Attribute(otlp::kSpanAttributes, "rpc.service", name.substr(0, slash));
  span += Attribute(otlp::kSpanAttributes, "rpc.method", name.substr(slash + 1));
  if (IsFaultOfServer(status.code())) {
    std::string error;
    wire::AppendBytes(error, otlp::kStatusMessage, IfFit(std::string(status.message()), kMaxMessageBytes));
    wire::AppendUint(error, otlp::kStatusCode, otlp::kCodeError);
    wire::AppendBytes(span, otlp::kSpanStatus, error);
  }
  Add(span);
  return std::move(spans_);
}

}  // namespace kvorum::tracing
