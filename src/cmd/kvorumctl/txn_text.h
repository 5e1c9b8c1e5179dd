#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {

// The lines that `txn` and `watch -i` read (docs/internals/etcd/ctl.md, "Keys"). Errors: kExitInvalidInput.

/// The words of a line: "in double quotes" with Go's escapes, 'in single quotes' as they are, or up to a
/// space.
absl::StatusOr<std::vector<std::string>> WordsOf(std::string_view line);

/// `mod("key") > "0"`.
absl::StatusOr<etcdserverpb::Compare> CompareFrom(std::string_view line);

/// `put key "value"`, `get key`, `del key`, with the flags of these commands.
absl::StatusOr<etcdserverpb::RequestOp> OperationFrom(std::string_view line);

/// Consumes a Go string literal from the front of `*text`. Without one, returns nullopt and consumes nothing.
std::optional<std::string> TakeQuoted(std::string_view* text);

}  // namespace kvorum::ctl
