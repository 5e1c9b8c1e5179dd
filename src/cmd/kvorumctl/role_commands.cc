#include <string>

#include "absl/strings/ascii.h"
#include "base/prefix.h"
#include "base/status.h"
#include "cmd/cli/extra_words.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/role_output.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

using authpb::Permission;

constexpr cli::TimeLimit kNoTimeout = cli::TimeLimit::kNoTimeout;
const std::string kOpenEnd(1, '\0');

void PrintRange(Session& session, const Permission& permission) {
  const std::string& key = permission.key();
  const std::string& end = permission.range_end();
  if (end.empty()) {
    fmt::print(session.out, "\t{}\n", cli::Shown(key));
    return;
  }
  end == kOpenEnd ? fmt::print(session.out, "\t[{}, <open ended>", cli::Shown(key))
                  : fmt::print(session.out, "\t[{}, {})", cli::Shown(key), cli::Shown(end));
  if (!key.empty() && PrefixEnd(key) == end) fmt::print(session.out, " (prefix {})", cli::Shown(key));
  session.out << '\n';
}

void PrintSimple(Session& session, const std::string& role,
                 const etcdserverpb::AuthRoleGetResponse& response) {
  fmt::print(session.out, "Role {}\n", cli::Shown(role));
  if (role == "root" && response.perm().empty()) {
    session.out << "KV Read:\n\t[, <open ended>\nKV Write:\n\t[, <open ended>\n";
    return;
  }
  for (const auto& [head, other] :
       {std::pair("KV Read:\n", Permission::WRITE), {"KV Write:\n", Permission::READ}}) {
    session.out << head;
    for (const Permission& permission : response.perm()) {
      if (permission.permtype() != other) PrintRange(session, permission);
    }
  }
}

absl::Status Add(Session& session) {
  if (session.words().size() != 1) return BadArguments("role add command requires role name as its argument");
  etcdserverpb::AuthRoleAddRequest request;
  request.set_name(session.words()[0]);
  return ChangeAuth<etcdserverpb::AuthRoleAddResponse>(session, "/etcdserverpb.Auth/RoleAdd", request,
                                                       fmt::format("Role {} created", request.name()));
}

absl::Status Delete(Session& session) {
  if (session.words().size() != 1)
    return BadArguments("role delete command requires role name as its argument");
  etcdserverpb::AuthRoleDeleteRequest request;
  request.set_role(session.words()[0]);
  return ChangeAuth<etcdserverpb::AuthRoleDeleteResponse>(session, "/etcdserverpb.Auth/RoleDelete", request,
                                                          fmt::format("Role {} deleted", request.role()));
}

absl::Status Get(Session& session) {
  if (session.words().size() != 1) return BadArguments("role get command requires role name as its argument");
  return ShowRole(session, session.words()[0]);
}

absl::Status List(Session& session) {
  if (!session.words().empty()) return BadArguments("role list command requires no arguments");
  KVORUM_ASSIGN_OR_RETURN(const auto response, session.Read<etcdserverpb::AuthRoleListResponse>(
                                                   "/etcdserverpb.Auth/RoleList",
                                                   etcdserverpb::AuthRoleListRequest(), kNoTimeout));
  const auto simple = [&] {
    for (const std::string& role : response.roles()) session.out << cli::Shown(role) << '\n';
  };
  const auto fields = [&] {
    session.PrintFields(response.header());
    session.out << "\"Roles\" :";
    for (const std::string& role : response.roles()) session.out << ' ' << Quoted(role);
    session.out << '\n';
  };
  return session.Show(response, {.simple = simple, .fields = fields});
}

struct Range {
  std::string key;
  std::string end;
};

/// KEY [END] with --prefix and --from-key. The empty key is the first one there is.
absl::StatusOr<Range> RangeOf(Session& session, size_t first) {
  KVORUM_RETURN_IF_ERROR(cli::RefuseExtraWords(session.arguments(), first + 2));
  const std::vector<std::string>& words = session.words();
  const bool prefix = session.IsOn("prefix");
  const bool from_key = session.IsOn("from-key");
  const std::string& key = words[first];
  if (prefix && from_key) return BadArguments("--from-key and --prefix flags are mutually exclusive");
  if (key.empty() && words.size() > first + 1)
    return BadArguments("unexpected endkey argument with an empty key");
  if (key.empty()) return Range{kOpenEnd, prefix || from_key ? kOpenEnd : ""};
  if (words.size() == first + 1) return Range{key, prefix ? PrefixEnd(key) : from_key ? kOpenEnd : ""};
  if (prefix) return BadArguments("unexpected endkey argument with --prefix flag");
  if (from_key) return BadArguments("unexpected endkey argument with --from-key flag");
  return Range{key, words[first + 1]};
}

absl::Status Grant(Session& session) {
  const std::vector<std::string>& words = session.words();
  if (words.size() < 3) {
    return BadArguments(
        "role grant command requires role name, permission type, and key [endkey] as its argument");
  }
  etcdserverpb::AuthRoleGrantPermissionRequest request;
  request.set_name(words[0]);
  Permission::Type type = Permission::READ;
  if (!Permission::Type_Parse(absl::AsciiStrToUpper(words[1]), &type)) {
    return BadArguments(fmt::format("invalid permission type: {}", words[1]));
  }
  request.mutable_perm()->set_permtype(type);
  KVORUM_ASSIGN_OR_RETURN(const Range range, RangeOf(session, 2));
  request.mutable_perm()->set_key(range.key);
  request.mutable_perm()->set_range_end(range.end);
  return ChangeAuth<etcdserverpb::AuthRoleGrantPermissionResponse>(
      session, "/etcdserverpb.Auth/RoleGrantPermission", request,
      fmt::format("Role {} updated", request.name()));
}

absl::Status Revoke(Session& session) {
  const std::vector<std::string>& words = session.words();
  if (words.size() < 2) {
    return BadArguments("role revoke-permission command requires role name and key [endkey] as its argument");
  }
  etcdserverpb::AuthRoleRevokePermissionRequest request;
  request.set_role(words[0]);
  KVORUM_ASSIGN_OR_RETURN(const Range range, RangeOf(session, 1));
  request.set_key(range.key);
  request.set_range_end(range.end);
  std::string target = fmt::format("key {}", words[1]);
  if (range.end == kOpenEnd) {
    target = fmt::format("range [{}, <open ended>", words[1]);
  } else if (!range.end.empty()) {
    target = fmt::format("range [{}, {})", words[1], range.end);
  }
  return ChangeAuth<etcdserverpb::AuthRoleRevokePermissionResponse>(
      session, "/etcdserverpb.Auth/RoleRevokePermission", request,
      fmt::format("Permission of {} is revoked from role {}", target, words[0]));
}

}  // namespace

absl::Status ShowRole(Session& session, const std::string& role) {
  etcdserverpb::AuthRoleGetRequest request;
  request.set_role(role);
  KVORUM_ASSIGN_OR_RETURN(const auto response, session.Read<etcdserverpb::AuthRoleGetResponse>(
                                                   "/etcdserverpb.Auth/RoleGet", request, kNoTimeout));
  const auto fields = [&] {
    session.PrintFields(response.header());
    for (const Permission& permission : response.perm()) {
      fmt::print(session.out, "\"PermType\" :  {}\n\"Key\" : {}\n\"RangeEnd\" : {}\n",
                 Permission::Type_Name(permission.permtype()), Quoted(permission.key()),
                 Quoted(permission.range_end()));
    }
  };
  return session.Show(response, {.simple = [&] { PrintSimple(session, role, response); }, .fields = fields});
}

std::vector<Command> RoleCommands() {
  const std::vector<CommandFlag> range = {{"prefix", "false", "All keys that begin with KEY", true},
                                          {"from-key", "false", "KEY and all keys after it", true}};
  return {
      {.name = "role add",
       .usage = "ROLE",
       .summary = "Adds a role",
       .example = "role add reader",
       .group = Group::kUsers,
       .run = &Add},
      {.name = "role delete",
       .usage = "ROLE",
       .summary = "Deletes a role",
       .example = "role delete reader",
       .group = Group::kUsers,
       .run = &Delete},
      {.name = "role get",
       .usage = "ROLE",
       .summary = "Shows the permissions of a role",
       .example = "role get reader",
       .group = Group::kUsers,
       .run = &Get},
      {.name = "role list",
       .usage = "",
       .summary = "Lists the roles",
       .example = "role list",
       .group = Group::kUsers,
       .run = &List},
      {.name = "role grant-permission",
       .usage = "ROLE read|write|readwrite KEY [END]",
       .summary = "Gives a role permission to read or write keys",
       .example = "role grant-permission reader read config/ --prefix",
       .group = Group::kUsers,
       .flags = range,
       .run = &Grant},
      {.name = "role revoke-permission",
       .usage = "ROLE KEY [END]",
       .summary = "Takes a permission away from a role",
       .example = "role revoke-permission reader config/ --prefix",
       .group = Group::kUsers,
       .flags = range,
       .run = &Revoke},
  };
}

}  // namespace kvorum::ctl
