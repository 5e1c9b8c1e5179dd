#include "cmd/kvorumctl/list_command.h"

#include "base/status.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/command.h"

namespace kvorum::ctl {
namespace {

absl::Status ListNames(Session& session) {
  if (session.words().size() > 1) return BadArguments("ls takes one prefix, or none for all keys");
  KVORUM_ASSIGN_OR_RETURN(const int64_t depth, IntegerOf(session.arguments(), "depth"));
  if (depth < 0) return BadArguments("--depth must not be negative");
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  return ForEachName(
      *connection, session.words().empty() ? "" : session.words()[0],
      depth == 0 ? SIZE_MAX : static_cast<size_t>(depth), [&](const std::string& name, bool is_prefix) {
        session.PrintResult(cli::Shown(name), cli::JsonObject().Text(is_prefix ? "prefix" : "key", name));
        return session.out.good();
      });
}

}  // namespace

absl::Status ForEachName(cli::Connection& connection, const std::string& prefix, size_t depth,
                         absl::FunctionRef<bool(const std::string& name, bool is_prefix)> visit) {
  etcdserverpb::RangeRequest range = PrefixRange(prefix);
  range.set_keys_only(true);
  client::PairReader pairs = connection.ReadPairs(range);
  while (true) {
    KVORUM_ASSIGN_OR_RETURN(const mvccpb::KeyValue* pair, pairs.Next());
    if (pair == nullptr) return absl::OkStatus();
    const std::string& key = pair->key();
    // A slash at the very beginning, as in "/registry/", ends no name.
    size_t slash = key.find('/', std::max<size_t>(prefix.size(), 1));
    for (size_t level = 1; level < depth && slash != std::string::npos; ++level)
      slash = key.find('/', slash + 1);
    const bool is_prefix = slash != std::string::npos;
    const std::string name = is_prefix ? key.substr(0, slash + 1) : key;
    if (!visit(name, is_prefix)) return absl::OkStatus();
    if (is_prefix) pairs.SkipPrefix(name);
  }
}

std::vector<Command> ListCommands() {
  return {{.name = "ls",
           .usage = "[PREFIX]",
           .summary = "Lists the keys under a prefix like a directory, with one line for each sub-prefix",
           .example = "ls /registry/ --depth 2",
           .group = Group::kKeys,
           .flags = {{"depth", "1", "Number of levels to list, separated by slashes (0: list every key)"}},
           .is_long = true,
           .output = Output::kText,
           .run = &ListNames}};
}

}  // namespace kvorum::ctl
