#include <set>

#include "api/client/encryption.h"
#include "base/status.h"
#include "cmd/cli/contexts.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/batch.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/differences.h"
#include "cmd/kvorumctl/history_commands.h"
#include "fmt/format.h"

namespace kvorum::ctl {
namespace {

/// Either `before` or `after` may be null.
void PrintDifference(Session& session, const mvccpb::KeyValue* before, const mvccpb::KeyValue* after,
                     bool by_line) {
  const std::string& key = (before != nullptr ? before : after)->key();
  if (session.json()) {
    cli::JsonObject object;
    object.Text("key", key);
    if (before != nullptr) object.Text("before", before->value());
    if (after != nullptr) object.Text("after", after->value());
    return session.PrintJson(object.text());
  }
  const std::string name = cli::ReadableKey(key);
  if (by_line && before != nullptr && after != nullptr) {
    if (const std::optional<std::string> lines = LineDifferences(before->value(), after->value())) {
      session.out << "~ " << name << '\n' << Colored(*lines);
      return;
    }
  }
  for (const auto& [sign, pair] : {std::pair('-', before), std::pair('+', after)}) {
    if (pair != nullptr)
      session.out << Colored(fmt::format("{} {}: {}\n", sign, name, cli::ReadableKey(pair->value())));
  }
}

std::string MetadataOf(const mvccpb::KeyValue& pair) {
  return fmt::format("create_revision {}, mod_revision {}, version {}, lease {:x}", pair.create_revision(),
                     pair.mod_revision(), pair.version(), pair.lease());
}

/// Compares and prints the metadata of two pairs that have the same value.
bool PrintMetadataDifference(Session& session, const mvccpb::KeyValue& before,
                             const mvccpb::KeyValue& after) {
  const std::string old_text = MetadataOf(before);
  const std::string new_text = MetadataOf(after);
  if (old_text == new_text) return false;
  session.PrintResult(fmt::format("~ {}: {} -> {}", cli::ReadableKey(before.key()), old_text, new_text),
                      cli::JsonObject()
                          .Text("key", before.key())
                          .Text("metadata_before", old_text)
                          .Text("metadata_after", new_text));
  return true;
}

std::string AddressOf(const std::string& endpoint) {
  const size_t scheme = endpoint.find("://");
  const std::string address = scheme == std::string::npos ? endpoint : endpoint.substr(scheme + 3);
  return address.substr(0, address.find_last_not_of('/') + 1);
}

/// Whether the cluster advertises each of the endpoints.
bool AreMembersOf(cli::Connection& cluster, const std::vector<std::string>& endpoints) {
  std::set<std::string> addresses;
  const auto list = cluster.ListMembers().value_or(etcdserverpb::MemberListResponse());
  for (const etcdserverpb::Member& member : list.members()) {
    for (const std::string& url : member.clienturls()) addresses.insert(AddressOf(url));
  }
  return std::ranges::all_of(endpoints,
                             [&](const std::string& one) { return addresses.contains(AddressOf(one)); });
}

/// `with`: a context, or endpoints. Those get the first cluster's TLS options, but only members of that
/// cluster get its login.
absl::StatusOr<cli::Settings> SettingsOfOther(const std::string& with, cli::Connection& first) {
  cli::Environment environment = cli::ProcessEnvironment();
  if (std::ranges::contains(cli::Contexts(environment).Names(), with)) {
    std::erase_if(environment, [](const std::string& line) { return line.starts_with("ETCDCTL_"); });
    const std::vector<std::string> words = {"--context", with};
    KVORUM_ASSIGN_OR_RETURN(const Arguments arguments, Arguments::Parse(cli::GlobalFlags(), words));
    return cli::ReadSettings(arguments, environment, NullLogger());
  }
  cli::Settings settings = first.settings();
  client::ClusterOptions& other = settings.cluster;
  other.endpoints = cli::EndpointsIn(with);
  if (other.user.empty() && other.token.empty()) return settings;
  const bool loses_tls = other.tls != nullptr && !client::CheckAllUseTls(other.endpoints).ok();
  if (loses_tls || !AreMembersOf(first, other.endpoints)) {
    cli::PrintNotice(fmt::format("Not logging in at {}. For a login there, give --with a context.\n", with));
    other.user = other.password = other.token = "";
  }
  return settings;
}

absl::Status Diff(Session& session) {
  if (session.words().size() > 1) return BadArguments("diff takes one prefix, or none for all keys");
  const std::vector<std::string> others = cli::EndpointsIn(session.Text("with"));
  if (others.empty() && session.Text("from") == "0")
    return BadArguments("nothing to compare with: use --from REVISION, --from TIME or --with ENDPOINT");
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * first, session.Connect());
  std::unique_ptr<cli::Connection> other;
  if (!others.empty()) {
    KVORUM_ASSIGN_OR_RETURN(const cli::Settings settings, SettingsOfOther(session.Text("with"), *first));
    KVORUM_ASSIGN_OR_RETURN(other, cli::Connection::Open(settings));
  }
  cli::Connection& second = other == nullptr ? *first : *other;
  etcdserverpb::RangeRequest range = PrefixRange(session.words().empty() ? "" : session.words()[0]);
  KVORUM_ASSIGN_OR_RETURN(const int64_t from, RevisionFrom(*first, session.Text("from")));
  range.set_revision(from);
  client::PairReader old_pairs = first->ReadPairs(range);
  KVORUM_ASSIGN_OR_RETURN(const int64_t to, RevisionFrom(second, session.Text("to")));
  range.set_revision(to);
  client::PairReader new_pairs = second.ReadPairs(range);

  const bool by_line = session.arguments().IsGiven("lines") ? session.IsOn("lines") : cli::IsTerminal(1);
  const bool with_metadata = session.IsOn("metadata");
  bool differs = false;
  KVORUM_RETURN_IF_ERROR(
      client::ForEachOfBoth(old_pairs, new_pairs, [&](const auto* before, const auto* after) {
        if (before == nullptr || after == nullptr || before->value() != after->value()) {
          differs = true;
          PrintDifference(session, before, after, by_line);
        } else if (with_metadata && PrintMetadataDifference(session, *before, *after)) {
          differs = true;
        }
        return absl::OkStatus();
      }));
  return differs ? cli::ExitWith(cli::kExitError, "") : absl::OkStatus();
}

}  // namespace

std::vector<Command> DiffCommands() {
  return {{.name = "diff",
           .usage = "[PREFIX]",
           .summary = "Compares keys with an earlier revision or another cluster; exits with 1 if they "
                      "differ, and above 1 on errors",
           .example = "diff config/ --from 1200",
           .group = Group::kKeys,
           .flags = {{"from", "0", "Earlier revision, or a time: 10:30, 15m ago"},
                     {"to", "0", "Later revision or time (0: now)"},
                     {"with", "", "Endpoints or context of the other cluster"},
                     {"metadata", "false", "Also compare revisions, versions and leases", true},
                     {"lines", "false",
                      "Show only the lines of a value that differ; the default on a terminal", true}},
           .is_long = true,
           .output = Output::kText,
           .error_status = cli::kExitBadConnection,
           .run = &Diff}};
}

}  // namespace kvorum::ctl
