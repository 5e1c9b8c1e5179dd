#pragma once

#include "absl/status/status.h"
#include "absl/strings/match.h"

namespace kvorum::client {

/// Whether a request was refused as too large. etcd's protocol has no separate code for that.
inline bool IsRequestTooLarge(const absl::Status& status) {
  return absl::StrContains(status.message(), "request is too large") ||
         (absl::IsResourceExhausted(status) &&
          absl::StrContains(status.message(), "message larger than max"));
}

}  // namespace kvorum::client
