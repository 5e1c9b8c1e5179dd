#include <cstddef>
#include <cstdint>

#include "base/check.h"
#include "net/tracing/trace.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const std::optional<kvorum::tracing::Parent> parent = kvorum::tracing::ParseTraceParent(text);
  KVORUM_CHECK(!parent || (parent->trace_id.size() == 16 && parent->span_id.size() == 8));
  if (const auto trace = kvorum::tracing::Trace::Begin(&text, &text, 0))
    KVORUM_CHECK(trace->End("/a/b", {}, {}, absl::OkStatus()).count == 1);
  return 0;
}
