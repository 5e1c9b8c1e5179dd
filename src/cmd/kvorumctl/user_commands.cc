#include <string>

#include "absl/strings/ascii.h"
#include "base/status.h"
#include "cmd/cli/password.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/role_output.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

constexpr cli::TimeLimit kNoTimeout = cli::TimeLimit::kNoTimeout;

absl::Status CheckWords(Session& session, size_t count, std::string_view error) {
  return session.words().size() == count ? absl::OkStatus() : BadArguments(error);
}

absl::Status EnableAuth(Session& session) {
  KVORUM_RETURN_IF_ERROR(CheckWords(session, 0, "auth enable command does not accept any arguments"));
  const auto enable = [&] {
    return session.Write<etcdserverpb::AuthEnableResponse>("/etcdserverpb.Auth/AuthEnable",
                                                           etcdserverpb::AuthEnableRequest());
  };
  absl::StatusOr<etcdserverpb::AuthEnableResponse> enabled = enable();
  // Creates and grants the root role if necessary.
  if (!enabled.ok() && enabled.status().message() == "etcdserver: root user does not have root role") {
    etcdserverpb::AuthRoleAddRequest role;
    role.set_name("root");
    const auto added = session.Write<etcdserverpb::AuthRoleAddResponse>("/etcdserverpb.Auth/RoleAdd", role);
    if (!added.ok() && added.status().message() != "etcdserver: role name already exists")
      return added.status();
    etcdserverpb::AuthUserGrantRoleRequest grant;
    grant.set_user("root");
    grant.set_role("root");
    KVORUM_RETURN_IF_ERROR(
        session.Write<etcdserverpb::AuthUserGrantRoleResponse>("/etcdserverpb.Auth/UserGrantRole", grant)
            .status());
    enabled = enable();
  }
  if (!enabled.ok()) return enabled.status();
  session.out << "Authentication Enabled\n";
  return absl::OkStatus();
}

absl::Status DisableAuth(Session& session) {
  KVORUM_RETURN_IF_ERROR(CheckWords(session, 0, "auth disable command does not accept any arguments"));
  KVORUM_RETURN_IF_ERROR(session
                             .Write<etcdserverpb::AuthDisableResponse>("/etcdserverpb.Auth/AuthDisable",
                                                                       etcdserverpb::AuthDisableRequest())
                             .status());
  session.out << "Authentication Disabled\n";
  return absl::OkStatus();
}

absl::Status ShowAuth(Session& session) {
  KVORUM_RETURN_IF_ERROR(CheckWords(session, 0, "auth status command does not accept any arguments"));
  KVORUM_ASSIGN_OR_RETURN(const auto response,
                          session.Read<etcdserverpb::AuthStatusResponse>("/etcdserverpb.Auth/AuthStatus",
                                                                         etcdserverpb::AuthStatusRequest()));
  return session.Show(response, {.simple = [&] {
                        fmt::print(session.out, "Authentication Status: {}\nAuthRevision: {}\n",
                                   response.enabled(), response.authrevision());
                      }});
}

/// Prompts twice, or with --interactive=false reads a line of standard input.
absl::StatusOr<std::string> NewPassword(Session& session, const std::string& user) {
  if (!session.IsOn("interactive")) {
    cli::ReserveInputForData();
    while (true) {
      KVORUM_ASSIGN_OR_RETURN(const std::optional<std::string> line,
                              cli::ReadInputLine(cli::kMaxPasswordBytes));
      const absl::string_view password = absl::StripAsciiWhitespace(line ? *line : absl::string_view());
      if (line && password.empty()) continue;
      // Scripts often send the password twice, as for the prompts.
      for (const std::string& other : cli::ReadLeftoverLines()) {
        if (other != password)
          return cli::ExitWith(cli::kExitInvalidInput, "standard input has more lines than the new password");
      }
      return std::string(password);
    }
  }
  const auto ask = [&](const std::string& prompt) -> absl::StatusOr<std::string> {
    absl::StatusOr<std::string> password = cli::PromptPassword(prompt);
    if (password.ok()) return password;
    return BadArguments(fmt::format("failed to ask password: {}", password.status()));
  };
  KVORUM_ASSIGN_OR_RETURN(std::string password, ask(fmt::format("Password of {}: ", user)));
  if (password.empty()) return BadArguments("empty password");
  KVORUM_ASSIGN_OR_RETURN(const std::string again,
                          ask(fmt::format("Type password of {} again for confirmation: ", user)));
  if (password != again) return BadArguments("given passwords are different");
  return password;
}

absl::Status AddUser(Session& session) {
  KVORUM_RETURN_IF_ERROR(CheckWords(session, 1, "user add command requires user name as its argument"));
  const std::string& word = session.words()[0];
  etcdserverpb::AuthUserAddRequest request;
  request.set_name(word);
  request.mutable_options()->set_no_password(session.IsOn("no-password"));
  const size_t colon = word.find(':');
  if (session.IsOn("no-password")) {
    if (!session.Text("new-user-password").empty())
      return BadArguments("--no-password cannot be used with --new-user-password");
  } else if (!session.Text("new-user-password").empty()) {
    request.set_password(session.Text("new-user-password"));
  } else if (colon == std::string::npos) {
    KVORUM_ASSIGN_OR_RETURN(*request.mutable_password(), NewPassword(session, word));
  } else {
    request.set_name(word.substr(0, colon));
    request.set_password(word.substr(colon + 1));
    if (request.name().empty()) return BadArguments("empty user name is not allowed");
  }
  return ChangeAuth<etcdserverpb::AuthUserAddResponse>(session, "/etcdserverpb.Auth/UserAdd", request,
                                                       fmt::format("User {} created", request.name()));
}

absl::Status DeleteUser(Session& session) {
  KVORUM_RETURN_IF_ERROR(CheckWords(session, 1, "user delete command requires user name as its argument"));
  etcdserverpb::AuthUserDeleteRequest request;
  request.set_name(session.words()[0]);
  return ChangeAuth<etcdserverpb::AuthUserDeleteResponse>(session, "/etcdserverpb.Auth/UserDelete", request,
                                                          fmt::format("User {} deleted", request.name()));
}

absl::Status GetUser(Session& session) {
  KVORUM_RETURN_IF_ERROR(CheckWords(session, 1, "user get command requires user name as its argument"));
  etcdserverpb::AuthUserGetRequest request;
  request.set_name(session.words()[0]);
  KVORUM_ASSIGN_OR_RETURN(const auto response, session.Read<etcdserverpb::AuthUserGetResponse>(
                                                   "/etcdserverpb.Auth/UserGet", request, kNoTimeout));
  if (!session.IsOn("detail")) {
    return session.Show(response, {.simple = [&] {
                          fmt::print(session.out, "User: {}\nRoles:", cli::Shown(request.name()));
                          for (const std::string& role : response.roles())
                            session.out << ' ' << cli::Shown(role);
                          session.out << '\n';
                        }});
  }
  fmt::print(session.out, "User: {}\n", cli::Shown(request.name()));
  for (const std::string& role : response.roles()) {
    session.out << '\n';
    KVORUM_RETURN_IF_ERROR(ShowRole(session, role));
  }
  return absl::OkStatus();
}

absl::Status ListUsers(Session& session) {
  KVORUM_RETURN_IF_ERROR(CheckWords(session, 0, "user list command requires no arguments"));
  KVORUM_ASSIGN_OR_RETURN(const auto response, session.Read<etcdserverpb::AuthUserListResponse>(
                                                   "/etcdserverpb.Auth/UserList",
                                                   etcdserverpb::AuthUserListRequest(), kNoTimeout));
  return session.Show(response, {.simple = [&] {
                        for (const std::string& user : response.users())
                          session.out << cli::Shown(user) << '\n';
                      }});
}

absl::Status ChangePassword(Session& session) {
  KVORUM_RETURN_IF_ERROR(CheckWords(session, 1, "user passwd command requires user name as its argument"));
  etcdserverpb::AuthUserChangePasswordRequest request;
  request.set_name(session.words()[0]);
  KVORUM_ASSIGN_OR_RETURN(*request.mutable_password(), NewPassword(session, request.name()));
  return ChangeAuth<etcdserverpb::AuthUserChangePasswordResponse>(
      session, "/etcdserverpb.Auth/UserChangePassword", request, "Password updated");
}

absl::Status GrantRole(Session& session) {
  KVORUM_RETURN_IF_ERROR(
      CheckWords(session, 2, "user grant command requires user name and role name as its argument"));
  etcdserverpb::AuthUserGrantRoleRequest request;
  request.set_user(session.words()[0]);
  request.set_role(session.words()[1]);
  return ChangeAuth<etcdserverpb::AuthUserGrantRoleResponse>(
      session, "/etcdserverpb.Auth/UserGrantRole", request,
      fmt::format("Role {} is granted to user {}", request.role(), request.user()));
}

absl::Status RevokeRole(Session& session) {
  KVORUM_RETURN_IF_ERROR(
      CheckWords(session, 2, "user revoke-role requires user name and role name as its argument"));
  etcdserverpb::AuthUserRevokeRoleRequest request;
  request.set_name(session.words()[0]);
  request.set_role(session.words()[1]);
  return ChangeAuth<etcdserverpb::AuthUserRevokeRoleResponse>(
      session, "/etcdserverpb.Auth/UserRevokeRole", request,
      fmt::format("Role {} is revoked from user {}", request.role(), request.name()));
}

Command Of(std::string_view name, std::string_view usage, std::string_view summary, std::string_view example,
           std::vector<CommandFlag> flags, absl::Status (*run)(Session&)) {
  return {.name = name,
          .usage = usage,
          .summary = summary,
          .example = example,
          .group = Group::kUsers,
          .flags = std::move(flags),
          .run = run};
}

}  // namespace

std::vector<Command> UserCommands() {
  const CommandFlag interactive = {"interactive", "true",
                                   "Ask for the password (false: read it from standard input)", true};
  return {
      Of("auth enable", "", "Turns authentication on: users have to log in", "auth enable", {}, &EnableAuth),
      Of("auth disable", "", "Turns authentication off: nobody has to log in", "auth disable", {},
         &DisableAuth),
      Of("auth status", "", "Shows whether authentication is on", "auth status", {}, &ShowAuth),
      Of("user add", "NAME[:PASSWORD]", "Adds a user", "user add alice",
         {interactive,
          {"new-user-password", "", "The password"},
          {"no-password", "false", "No password: the user can only log in with a certificate", true}},
         &AddUser),
      Of("user delete", "NAME", "Deletes a user", "user delete alice", {}, &DeleteUser),
      Of("user get", "NAME", "Shows a user's roles", "user get alice --detail",
         {{"detail", "false", "Also show the permissions of the roles", true}}, &GetUser),
      Of("user list", "", "Lists the users", "user list", {}, &ListUsers),
      Of("user passwd", "NAME", "Changes a user's password", "user passwd alice", {interactive},
         &ChangePassword),
      Of("user grant-role", "NAME ROLE", "Gives a user a role", "user grant-role alice reader", {},
         &GrantRole),
      Of("user revoke-role", "NAME ROLE", "Takes a role away from a user", "user revoke-role alice reader",
         {}, &RevokeRole),
  };
}

}  // namespace kvorum::ctl
