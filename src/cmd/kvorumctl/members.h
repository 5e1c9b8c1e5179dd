#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cmd/kvorumctl/session.h"

namespace kvorum::ctl {

/// The member that has this ID, or else this name. Errors: those of IdFrom, with the names that there are.
absl::StatusOr<uint64_t> MemberFrom(Session& session, const std::string& text, std::string_view error);

}  // namespace kvorum::ctl
