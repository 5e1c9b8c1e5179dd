#pragma once

#include <ostream>
#include <string>

#include "absl/status/status.h"
#include "base/status.h"
#include "cmd/kvorumctl/session.h"

namespace kvorum::ctl {

/// Sends a change to users or roles. Then prints `line`, or with -w fields the header.
template <typename Response>
absl::Status ChangeAuth(Session& session, const char* method, const google::protobuf::Message& request,
                        const std::string& line) {
  KVORUM_ASSIGN_OR_RETURN(const Response response,
                          session.Write<Response>(method, request, cli::TimeLimit::kNoTimeout));
  return session.Show(response, {.simple = [&] { session.out << cli::Shown(line) << '\n'; },
                                 .fields = [&] { session.PrintFields(response.header()); }});
}

/// Fetches a role, and prints the permissions.
absl::Status ShowRole(Session& session, const std::string& role);

}  // namespace kvorum::ctl
