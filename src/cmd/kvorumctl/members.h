#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cmd/kvorumctl/session.h"

namespace kvorum::ctl {

/// Finds a member by ID, or else by name. Errors: those of IdFrom, with a list of the members.
absl::StatusOr<uint64_t> MemberFrom(Session& session, const std::string& text, std::string_view error);

}  // namespace kvorum::ctl
