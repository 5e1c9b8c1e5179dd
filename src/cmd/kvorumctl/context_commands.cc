#include <filesystem>

#include "base/status.h"
#include "cmd/cli/contexts.h"
#include "cmd/kvorumctl/command.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

cli::Contexts UserContexts() { return cli::Contexts(cli::ProcessEnvironment()); }

/// These commands must work while the current context is broken, so they read no settings.
bool WantsJson(const Session& session) { return session.Text("write-out") == "json"; }

absl::Status PrintDone(Session& session, std::string_view text, const std::string& name) {
  WantsJson(session) ? session.PrintJson(cli::JsonObject().Text("context", name).text())
                     : static_cast<void>(session.out << text << '\n');
  return absl::OkStatus();
}

absl::Status SetContext(Session& session) {
  if (session.words().size() != 1) return BadArguments("context set takes one name, and the flags to save");
  const std::string& name = session.words()[0];
  const cli::Contexts contexts = UserContexts();
  cli::Contexts::Flags flags;
  if (std::ranges::contains(contexts.Names(), name)) {
    KVORUM_ASSIGN_OR_RETURN(flags, contexts.Read(name));
  }
  for (const CommandFlag& flag : cli::GlobalFlags()) {
    if (!cli::Contexts::Saves(flag.name) || !session.arguments().IsGiven(flag.name)) continue;
    const std::string& text = session.Text(flag.name);
    const bool is_file = flag.name == "cacert" || flag.name == "cert" || flag.name == "key";
    std::error_code none;
    flags[std::string(flag.name)] =
        is_file && !text.empty() ? std::filesystem::absolute(text, none).string() : text;
  }
  std::erase_if(flags, [](const auto& flag) { return flag.second.empty(); });
  if (!flags.contains("endpoints") && !flags.contains("discovery-srv"))
    return BadArguments("a context needs --endpoints or --discovery-srv");
  KVORUM_RETURN_IF_ERROR(contexts.Write(name, flags));
  return PrintDone(session, fmt::format("Context {} saved", name), name);
}

absl::Status UseContext(Session& session) {
  if (session.words().size() != (session.IsOn("none") ? 0 : 1))
    return BadArguments("context use takes one name, or --none");
  const std::string name = session.IsOn("none") ? "" : session.words()[0];
  KVORUM_RETURN_IF_ERROR(UserContexts().SetCurrent(name));
  return PrintDone(session, name.empty() ? "No context is in use" : fmt::format("Context {} is in use", name),
                   name);
}

absl::Status DeleteContext(Session& session) {
  if (session.words().size() != 1) return BadArguments("context delete takes one name");
  KVORUM_RETURN_IF_ERROR(UserContexts().Remove(session.words()[0]));
  return PrintDone(session, fmt::format("Context {} deleted", session.words()[0]), session.words()[0]);
}

absl::Status ListContexts(Session& session) {
  if (!session.words().empty()) return BadArguments("context list takes no arguments");
  const cli::Contexts contexts = UserContexts();
  KVORUM_ASSIGN_OR_RETURN(const std::string current, contexts.Current());
  Rows rows;
  for (const std::string& name : contexts.Names()) {
    KVORUM_ASSIGN_OR_RETURN(cli::Contexts::Flags flags, contexts.Read(name));
    const std::string where = flags[flags.contains("endpoints") ? "endpoints" : "discovery-srv"];
    const std::string user = flags["user"].substr(0, flags["user"].find(':'));
    rows.push_back({name == current ? "*" : "", name, where, user});
    if (WantsJson(session)) {
      session.PrintJson(cli::JsonObject()
                            .Text("context", name)
                            .Add("in_use", name == current)
                            .Text("endpoints", where)
                            .Text("user", user)
                            .text());
    }
  }
  if (!WantsJson(session)) session.out << Table({"in use", "name", "endpoints", "user"}, std::move(rows));
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> ContextCommands() {
  return {
      {.name = "context set",
       .usage = "CONTEXT",
       .summary = "Saves endpoints, certificates and a user under a name; an empty value removes a flag",
       .example = "context set prod --endpoints https://10.0.0.1:2379 --cacert ca.pem --user alice",
       .output = Output::kText,
       .run = &SetContext},
      {.name = "context use",
       .usage = "CONTEXT",
       .summary = "Sets the default context for commands without --endpoints",
       .example = "context use prod",
       .flags = {{"none", "false", "Use no context", true}},
       .output = Output::kText,
       .run = &UseContext},
      {.name = "context list",
       .usage = "",
       .summary = "Lists the contexts",
       .example = "context list",
       .output = Output::kTable,
       .run = &ListContexts},
      {.name = "context delete",
       .usage = "CONTEXT",
       .summary = "Deletes a context",
       .example = "context delete prod",
       .output = Output::kText,
       .run = &DeleteContext},
  };
}

}  // namespace kvorum::ctl
