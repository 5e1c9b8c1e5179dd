#pragma once

#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "config/config.h"

namespace kvorum::config {

/// What --join says.
struct JoinList {
  std::vector<Url> fixed;
  std::vector<Url>
      names;  ///< each stands for its SRV records, or for its addresses with this scheme and port
};
/// An entry with a scheme, or with an IP address, is fixed. Scheme and port default to those of this member.
/// Errors: InvalidArgument.
absl::StatusOr<JoinList> ParseJoin(const Config& config);

/// Checks the flags around --join, and fills in what follows from it: this member's URLs and name, so that
/// all machines can have the same command. Errors: InvalidArgument.
absl::Status SettleJoin(const Sources& sources, absl::FunctionRef<bool(std::string_view flag)> given,
                        Config& config);

}  // namespace kvorum::config
