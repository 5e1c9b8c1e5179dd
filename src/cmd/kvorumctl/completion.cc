#include "cmd/kvorumctl/completion.h"

#include <set>
#include <sstream>

#include "absl/strings/str_split.h"
#include "base/status.h"
#include "cmd/cli/command_name.h"
#include "cmd/cli/contexts.h"
#include "cmd/kvorumctl/commands.h"
#include "cmd/kvorumctl/list_command.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

using Candidates = std::vector<std::string>;

constexpr size_t kMaxKeys = 200;

absl::StatusOr<Candidates> KeysFor(Session& session, const std::string& typed) {
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  Candidates names;
  KVORUM_RETURN_IF_ERROR(ForEachName(*connection, typed, 1, [&names](const std::string& name, bool) {
    names.push_back(name);
    return names.size() < kMaxKeys;
  }));
  // Keeps the shell from inserting a common prefix that the unlisted keys may not share.
  if (names.size() == kMaxKeys) names.push_back(typed.empty() ? "…" : typed);
  return names;
}

absl::StatusOr<Candidates> MembersFor(Session& session, const std::string& typed) {
  KVORUM_ASSIGN_OR_RETURN(const auto found,
                          session.Read<etcdserverpb::MemberListResponse>("/etcdserverpb.Cluster/MemberList",
                                                                         etcdserverpb::MemberListRequest()));
  Candidates names;
  for (const auto& member : found.members()) {
    const bool by_name = !member.name().empty() && member.name().starts_with(typed);
    names.push_back(by_name ? member.name() : fmt::format("{:x}", member.id()));
  }
  return names;
}

/// `kind` is the word of the command's usage that is being typed.
absl::StatusOr<Candidates> ArgumentsFor(Session& session, std::string_view kind, const std::string& typed) {
  for (const std::string_view of_keys : {"KEY", "PREFIX", "[PREFIX]", "FROM", "TO"}) {
    if (kind == of_keys) return KeysFor(session, typed);
  }
  if (kind == "MEMBER") return MembersFor(session, typed);
  if (kind == "CONTEXT") return cli::Contexts(cli::ProcessEnvironment()).Names();
  Candidates names;
  if (kind == "LEASE") {
    KVORUM_ASSIGN_OR_RETURN(const auto found,
                            session.Read<etcdserverpb::LeaseLeasesResponse>(
                                "/etcdserverpb.Lease/LeaseLeases", etcdserverpb::LeaseLeasesRequest()));
    for (const auto& lease : found.leases()) names.push_back(fmt::format("{:016x}", lease.id()));
  } else if (kind == "NAME") {
    KVORUM_ASSIGN_OR_RETURN(const auto found,
                            session.Read<etcdserverpb::AuthUserListResponse>(
                                "/etcdserverpb.Auth/UserList", etcdserverpb::AuthUserListRequest()));
    names.assign(found.users().begin(), found.users().end());
  } else if (kind == "ROLE") {
    KVORUM_ASSIGN_OR_RETURN(const auto found,
                            session.Read<etcdserverpb::AuthRoleListResponse>(
                                "/etcdserverpb.Auth/RoleList", etcdserverpb::AuthRoleListRequest()));
    names.assign(found.roles().begin(), found.roles().end());
  }
  return names;
}

/// The next words of the commands of a group, or the first ones of all.
Candidates CommandsIn(const std::string& group) {
  const std::string begin = group.empty() ? "" : group + " ";
  std::set<std::string> names;
  for (const Command& command : Commands()) {
    if (!command.name.starts_with(begin)) continue;
    const std::string_view rest = command.name.substr(begin.size());
    names.emplace(rest.substr(0, rest.find(' ')));
  }
  return {names.begin(), names.end()};
}

}  // namespace

Candidates Complete(Logger& logger, std::vector<std::string> before, const std::string& typed) {
  if (!before.empty() && cli::TakesValue(before.back(), AllFlags()))
    return before.back() == "--context" ? cli::Contexts(cli::ProcessEnvironment()).Names() : Candidates();
  const absl::StatusOr<Found> found = FindCommand("", &before);
  if (!found.ok()) return {};
  std::vector<CommandFlag> flags = cli::GlobalFlags();
  if (found->command != nullptr) flags.append_range(found->command->flags);
  before.insert(before.begin(), "--command-timeout=1s");  // a shell waits for this
  const absl::StatusOr<Arguments> arguments = Arguments::Parse(flags, before);
  if (!arguments.ok()) return {};
  const bool takes_flags = !arguments->before_dashes();
  Candidates names;
  if (takes_flags && typed.starts_with('-')) {
    for (const CommandFlag& flag : flags) names.push_back(fmt::format("--{}", flag.name));
    return names;
  }
  if (found->command == nullptr) return CommandsIn(found->group);
  const std::vector<std::string> kinds = absl::StrSplit(std::string(found->command->usage), ' ');
  const size_t at = arguments->rest().size();
  if (at >= kinds.size() || (kinds[at] == "NAME" && found->command->group != Group::kUsers)) return {};
  std::ostringstream nowhere;
  Session session(*arguments, nowhere, logger);
  names = ArgumentsFor(session, kinds[at], typed).value_or(names);
  // A key "--prefix" would be a flag.
  if (takes_flags) std::erase_if(names, [](const std::string& name) { return name.starts_with('-'); });
  return names;
}

}  // namespace kvorum::ctl
