#include "cmd/kvorumctl/open_accounts.h"

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "cmd/cli/readable.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

Problem NotChecked(const absl::Status& why) {
  return {.code = Code::kNotChecked,
          .severity = Severity::kNote,
          .what = fmt::format("accounts were not checked for the empty password: {}", why),
          .remedy = absl::IsDeadlineExceeded(why)
                        ? "Run the command with a longer --command-timeout, while the cluster has a leader."
                        : "Run the command as a user with the root role, while the cluster has a leader."};
}

bool IsRefusal(const absl::Status& status) {
  return absl::StrContains(status.message(), "authentication failed");
}

}  // namespace

std::vector<Problem> FindOpenAccounts(cli::Connection& connection) {
  const auto users = connection.Read<etcdserverpb::AuthUserListResponse>("/etcdserverpb.Auth/UserList",
                                                                         etcdserverpb::AuthUserListRequest());
  if (!users.ok()) return {NotChecked(users.status())};
  std::vector<Problem> findings;
  std::vector<std::string> open;
  for (const std::string& name : users->users()) {
    etcdserverpb::AuthenticateRequest login;
    login.set_name(name);
    const absl::Status status =
        connection.Read<etcdserverpb::AuthenticateResponse>("/etcdserverpb.Auth/Authenticate", login)
            .status();
    if (absl::StrContains(status.message(), "authentication is not enabled")) return {};
    if (status.ok()) {
      open.push_back(cli::ReadableKey(name));
    } else if (!IsRefusal(status)) {
      findings.push_back(NotChecked(status));
      break;
    }
  }
  if (open.empty()) return findings;
  findings.push_back(
      {.code = Code::kEmptyPassword,
       .severity = Severity::kCritical,
       .what = fmt::format("anybody can log in with an empty password as: {}", absl::StrJoin(open, ", ")),
       .remedy = "Set a password for each of these users: kvorumctl user passwd NAME"});
  return findings;
}

}  // namespace kvorum::ctl
