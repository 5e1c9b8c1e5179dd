#pragma once

#include <vector>

#include "absl/status/statusor.h"
#include "base/arguments.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {

// Parses the arguments of `get`, `put` and `del`, as commands or in `txn`. Errors come from cli::ExitWith.

const std::vector<CommandFlag>& GetFlags();
absl::StatusOr<etcdserverpb::RangeRequest> GetRequest(const Arguments& arguments);

const std::vector<CommandFlag>& PutFlags();
/// With `may_read`, a missing value is read from standard input.
absl::StatusOr<etcdserverpb::PutRequest> PutRequest(const Arguments& arguments, bool may_read);

const std::vector<CommandFlag>& DeleteFlags();
/// For a range end without --range, prints a warning and waits two seconds.
absl::StatusOr<etcdserverpb::DeleteRangeRequest> DeleteRequest(const Arguments& arguments);

/// "l" or "s". Errors: kExitBadFeature.
absl::StatusOr<bool> IsSerializable(const std::string& consistency);

}  // namespace kvorum::ctl
