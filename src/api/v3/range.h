#pragma once

#include <atomic>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "api/v3/call.h"
#include "api/v3/record_source.h"
#include "apply/range_view.h"
#include "member/range_reader.h"

namespace kvorum::api_v3 {

/// KV.Range: answered on the call's loop. What is longer than kInlineRecords goes on on another thread, in
/// pieces, and comes back as finished bytes, so that neither the loop nor the writer waits for it.
void Range(Call call);

/// KV.RangeStream (docs/reference/v3-api.md, "RangeStream").
void RegisterRangeStream(Core* core, grpc::Server* server);

inline constexpr int64_t kInlineRecords = 1000;
/// Of records that a loop has to look at before it can answer.
inline constexpr int64_t kInlineBytes = 4 << 20;
/// Records that one walk over the index takes at most, of a long read.
inline constexpr int64_t kPieceRecords = 10'000;

/// The records of a range that filters, or has another order than the store's.
struct SelectedRecords {
  std::vector<mvcc::RangeResult> pins;  ///< what the selection points into; they keep old pages in use
  apply::RangeSelection selection;
};
/// Reads the rest of the range, on a thread that may take its time; `cancelled`: nobody wants it any more.
/// Errors: as Store::Range; Cancelled. REQUIRES: range.Next was called
absl::StatusOr<SelectedRecords> SelectAll(member::RangeReader& range, const std::atomic<bool>& cancelled);

}  // namespace kvorum::api_v3
