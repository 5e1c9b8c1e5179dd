#pragma once

#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"

namespace kvorum {

/// Distinguishes causes that share a status code, so that no decision depends on the text of a message.
enum class StatusTag : uint8_t {
  kUnreadable,   ///< the disk has answered a read with an error
  kBadChecksum,  ///< of a record of the database
  kForgotten,    ///< a member's log has lost entries
  kConflict,     ///< a member's committed entries differ from the leader's
  kWaiting,      ///< the startup should be retried
  kMismatch,     ///< a member's keys differ from another member's
  kForcedOut,    ///< a forced start has removed the member, so a restart does not help
};

inline std::string PayloadName(StatusTag tag) { return absl::StrCat("kvorum/", static_cast<int>(tag)); }

inline absl::Status Tagged(StatusTag tag, absl::Status status) {
  status.SetPayload(PayloadName(tag), absl::Cord());
  return status;
}

inline bool HasTag(const absl::Status& status, StatusTag tag) {
  return status.GetPayload(PayloadName(tag)).has_value();
}

}  // namespace kvorum
