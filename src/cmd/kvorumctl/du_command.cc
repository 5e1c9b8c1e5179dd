#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_join.h"
#include "base/status.h"
#include "cmd/cli/readable.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/usage.h"
#include "fmt/format.h"
#include "fmt/ostream.h"

namespace kvorum::ctl {
namespace {

using kvorumpb::PrefixUsage;

// The name comes last and there are no borders, so that long names do not break the columns.
constexpr std::string_view kColumns = "{:>9} {:>8} {:>8} {:>8}  {}\n";

void PrintLine(Session& session, const PrefixUsage& usage, std::string_view name) {
  const auto size = [](int64_t bytes) { return cli::HumanBytes(static_cast<uint64_t>(bytes)); };
  fmt::print(session.out, kColumns, usage.keys(), size(usage.bytes()), size(usage.history_bytes()),
             size(usage.stored_bytes() + usage.stored_history_bytes()), name);
}

void PrintText(Session& session, const Usage& usage) {
  fmt::print(session.out, kColumns, "KEYS", "LIVE", "HISTORY", "STORED", "NAME");
  for (const PrefixUsage& child : usage.largest) PrintLine(session, child, cli::ReadableKey(child.name()));
  if (const PrefixUsage rest = RestOf(usage); rest.bytes() + rest.history_bytes() > 0)
    PrintLine(session, rest, "(others)");
  PrintLine(session, usage.total, "(total)");
}

cli::JsonObject JsonOf(const PrefixUsage& usage, cli::JsonObject object = {}) {
  return object.Add("keys", usage.keys())
      .Add("live_bytes", usage.bytes())
      .Add("history_bytes", usage.history_bytes())
      .Add("stored_live_bytes", usage.stored_bytes())
      .Add("stored_history_bytes", usage.stored_history_bytes());
}

void PrintJson(Session& session, const Usage& usage) {
  std::vector<std::string> children;
  children.reserve(usage.largest.size());
  for (const PrefixUsage& child : usage.largest)
    children.push_back(
        JsonOf(child, cli::JsonObject().Text(child.is_key() ? "key" : "prefix", child.name())).text());
  session.PrintJson(cli::JsonObject()
                        .Raw("children", fmt::format("[{}]", absl::StrJoin(children, ",")))
                        .Raw("others", JsonOf(RestOf(usage)).text())
                        .Raw("total", JsonOf(usage.total).text())
                        .text());
}

absl::Status Du(Session& session) {
  if (session.words().size() > 1) return BadArguments("du takes one prefix, or none for all keys");
  KVORUM_ASSIGN_OR_RETURN(const int64_t depth, IntegerOf(session.arguments(), "depth"));
  if (depth < 0) return BadArguments("--depth must not be negative");
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  kvorumpb::UsageRequest request;
  if (!session.words().empty()) request.set_prefix(session.words().front());
  request.set_depth(depth == 0 ? INT64_MAX : depth);
  const absl::StatusOr<Usage> usage = MeasureUsage(*connection, request);
  if (!usage.ok()) return connection->Explain(usage.status());
  session.json() ? PrintJson(session, *usage) : PrintText(session, *usage);
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> DuCommands() {
  return {{.name = "du",
           .usage = "[PREFIX]",
           .summary = "Shows the space that live data and history use under a prefix, the largest first",
           .example = "du /registry/ --depth 2",
           .group = Group::kKeys,
           .flags = {{"depth", "1", "Number of levels to list, separated by slashes (0: list single keys)"}},
           .output = Output::kTable,
           .run = &Du}};
}

}  // namespace kvorum::ctl
