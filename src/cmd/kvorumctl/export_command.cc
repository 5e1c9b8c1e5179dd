#include <map>

#include "base/status.h"
#include "cmd/cli/pair_text.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/folder_commands.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

/// Returns 0 if the lease has ended.
absl::StatusOr<int64_t> GrantedSeconds(cli::Connection& connection, int64_t lease) {
  etcdserverpb::LeaseTimeToLiveRequest request;
  request.set_id(lease);
  KVORUM_ASSIGN_OR_RETURN(const auto response, connection.Read<etcdserverpb::LeaseTimeToLiveResponse>(
                                                   "/etcdserverpb.Lease/LeaseTimeToLive", request));
  return response.ttl() < 0 ? 0 : response.grantedttl();
}

absl::Status Export(Session& session) {
  if (session.words().size() > 1) return BadArguments("export takes one prefix, or none for all keys");
  if (session.arguments().IsGiven("to")) return ExportFolder(session);
  const std::string& format = session.Text("output");
  if (format != "json" && format != "yaml")
    return cli::ExitWith(cli::kExitBadFeature,
                         fmt::format("unknown output format {}: use json or yaml", Quoted(format)));
  if (format == "yaml" && session.Text("write-out") == "json")
    return BadArguments("-o yaml contradicts -w json");
  KVORUM_ASSIGN_OR_RETURN(const int64_t revision, IntegerOf(session.arguments(), "rev"));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  etcdserverpb::RangeRequest range = PrefixRange(session.words().empty() ? "" : session.words()[0]);
  range.set_revision(revision);
  std::map<int64_t, int64_t> ttls;
  client::PairReader pairs = connection->ReadPairs(range);
  pairs.HoldHistory();
  return pairs.ForEach([&](mvccpb::KeyValue& found) -> absl::Status {
    cli::Pair pair{std::move(*found.mutable_key()), std::move(*found.mutable_value()), found.lease()};
    if (pair.lease != 0) {
      const auto [ttl, is_new] = ttls.try_emplace(pair.lease);
      if (is_new) {
        KVORUM_ASSIGN_OR_RETURN(ttl->second, GrantedSeconds(*connection, pair.lease));
      }
      pair.ttl = ttl->second;
    }
    std::string text = format == "json" ? cli::PairJson(pair) : cli::PairYaml(pair);
    text.pop_back();
    session.PrintJson(text);  // the strings of this YAML are JSON's
    return session.out ? absl::OkStatus() : OutputError();
  });
}

}  // namespace

std::vector<Command> ExportCommands() {
  return {{.name = "export",
           .usage = "[PREFIX]",
           .summary = "Writes a consistent copy of the keys to standard output or a folder, for `import`",
           .example = "export config/ > config.jsonl",
           .group = Group::kKeys,
           .flags = {{"output", "json", "json (one line per key) or yaml", false, 'o'},
                     {"to", "", "Write a file for each key into this folder; no file is deleted"},
                     {"rev", "0", "Export the keys as they were at this revision"}},
           .output = Output::kText,
           .run = &Export}};
}

}  // namespace kvorum::ctl
