#pragma once

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status_tag.h"

namespace kvorum::replication {

// The texts are etcd's (docs/internals/etcd/v3-errors.md).

inline absl::Status StoppedError() { return absl::UnavailableError("etcdserver: server stopped"); }
inline absl::Status TimeoutError() { return absl::UnavailableError("etcdserver: request timed out"); }
inline absl::Status NotLeaderError() { return absl::FailedPreconditionError("etcdserver: not leader"); }

inline constexpr absl::string_view kForgottenPrefix = "this member has lost a part of its log: ";
inline absl::Status ForgottenError(absl::string_view evidence) {
  return Tagged(StatusTag::kForgotten, absl::DataLossError(absl::StrCat(kForgottenPrefix, evidence)));
}
inline bool IsForgotten(const absl::Status& status) { return HasTag(status, StatusTag::kForgotten); }

inline absl::Status ConflictError(absl::string_view evidence) {
  return Tagged(StatusTag::kConflict,
                absl::FailedPreconditionError(absl::StrCat(
                    "history conflict: ", evidence, "; this member stops serving and keeps its files")));
}
inline bool IsConflict(const absl::Status& status) { return HasTag(status, StatusTag::kConflict); }

}  // namespace kvorum::replication
