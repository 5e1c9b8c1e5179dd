#pragma once

#include <string>
#include <string_view>

#include "operations/bootstrap/bootstrap.h"

namespace kvorum::bootstrap {

/// The folder in the data directory that marks a shadow, and has the shadow's record.
inline constexpr std::string_view kShadowName = "shadow";
std::string ShadowDirectory(const std::string& data_dir);

/// Call before Start. Errors: FailedPrecondition if the data directory does not fit `options.is_shadow`, or
/// if the space that RecordLackOfSpace asks for is not free.
absl::Status CheckShadowDirectory(const Options& options);
/// Call after Start, and before the member publishes itself. Does nothing unless the member is a shadow.
absl::Status CreateShadowDirectory(const Options& options);

/// The leader's snapshot did not fit. Keeps the shadow from starting until clearly more space is free,
/// because each start makes the leader send its database. REQUIRES: `options.free_bytes` is not null
absl::Status RecordLackOfSpace(const Options& options);

/// The error for a voter that is started with --role shadow.
absl::Status VoterAsShadowError();
/// How to replace a shadow that has lost its data. `id` is 0 if unknown.
std::string AdviceOnLostShadow(const Options& options, MemberId id);

/// Whether `self`, the cluster's entry for this member, has been published. A shadow publishes only its name.
/// For other members the name proves nothing, because initial members have one from the beginning.
inline bool HasPublished(const cluster::Member& self, bool is_shadow) {
  return !self.client_urls.empty() || (is_shadow && !self.name.empty());
}

}  // namespace kvorum::bootstrap
