#pragma once

#include <ostream>
#include <string>

#include "absl/status/status.h"
#include "cmd/kvorumctl/session.h"

namespace kvorum::ctl {

/// Prints a line, or with -w fields the header.
template <typename Response>
absl::Status ShowChange(Session& session, const Response& response, const std::string& line) {
  return session.Show(response, {.simple = [&] { session.out << cli::Shown(line) << '\n'; },
                                 .fields = [&] { session.PrintFields(response.header()); }});
}

/// Fetches a role, and prints the permissions.
absl::Status ShowRole(Session& session, const std::string& role);

}  // namespace kvorum::ctl
