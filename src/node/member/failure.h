#pragma once

#include "absl/status/status.h"
#include "base/log.h"
#include "node/member/ports.h"
#include "node/member/shared_state.h"

namespace kvorum::member {

/// Stops all acknowledgements, and reports the member's first error to the owner: DataLoss as a corruption,
/// and any other error as fatal. Thread-safe.
inline void StopOnError(SharedState& shared, const Ports& ports, const absl::Status& error) {
  if (shared.failed.exchange(true)) return;
  KVORUM_LOG(*ports.logger, kError, "the member cannot continue", {"error", error.ToString()});
  absl::IsDataLoss(error) ? ports.on_corruption(error) : ports.on_fatal(error);
}

}  // namespace kvorum::member
