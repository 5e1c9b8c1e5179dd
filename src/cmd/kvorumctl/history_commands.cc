#include <algorithm>
#include <cctype>

#include "absl/strings/numbers.h"
#include "api/client/changes.h"
#include "api/client/client_impl.h"
#include "base/config/time_text.h"
#include "base/status.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/differences.h"
#include "cmd/kvorumctl/history_commands.h"
#include "fmt/format.h"
#include "fmt/ostream.h"
#include "kvorum/history.h"

namespace kvorum::ctl {
namespace {

void PrintChange(Session& session, const Change& change, bool without_value) {
  const KeyValue& pair = change.event.pair;
  const bool deleted = change.event.type == Event::Type::kDelete;
  const char* const verb = deleted ? "deleted" : pair.version == 1 ? "created" : "changed";
  cli::JsonObject object;
  object.Add("revision", pair.mod_revision).Text("change", verb);
  if (change.time) object.Add("unix_seconds", std::chrono::system_clock::to_time_t(*change.time));
  if (!change.user.empty()) object.Text("user", change.user);
  if (!deleted && session.json()) object.Text("value", pair.value);
  session.PrintResult(fmt::format("{:>10}  {:19}  {}{}{}", pair.mod_revision,
                                  change.time ? config::TimeText(*change.time) : "-",
                                  change.user.empty() ? "" : cli::Shown(change.user) + "  ", verb,
                                  deleted || without_value ? "" : "  " + ShortValue(pair.value)),
                      object);
}

absl::Status ShowHistory(Session& session) {
  if (session.words().size() != 1) return BadArguments("history takes one key");
  KVORUM_ASSIGN_OR_RETURN(const int64_t limit, IntegerOf(session.arguments(), "limit"));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  const std::unique_ptr<Client> client = ClientOf(*connection);
  // A change is printed once the preceding version has arrived for comparison.
  std::optional<Change> later;
  const auto show = [&session](const Change& change, const Change* earlier) {
    const bool compares = session.IsOn("lines") && earlier != nullptr && change.event.pair.version > 1;
    const auto lines =
        compares ? LineDifferences(earlier->event.pair.value, change.event.pair.value) : std::nullopt;
    PrintChange(session, change, lines.has_value());
    if (lines && !session.json()) session.out << Colored(*lines);
  };
  const absl::Status read = client::ForEachChange(
      *client, session.words()[0], limit <= 0 ? SIZE_MAX : static_cast<size_t>(limit), [&](Change change) {
        if (later) show(*later, &change);
        later = std::move(change);
      });
  if (!read.ok()) return connection->Explain(read);
  if (!later) return cli::ExitWith(cli::kExitError, "there is no history of this key");
  show(*later, nullptr);
  return absl::OkStatus();
}

}  // namespace

std::unique_ptr<Client> ClientOf(const cli::Connection& connection) {
  return Client::Impl::On(connection.cluster(), {.timeout = connection.settings().command_timeout});
}

std::string ShortValue(const std::string& value) {
  constexpr size_t kShownBytes = 100;
  if (value.size() <= kShownBytes) return cli::ReadableKey(value);
  return fmt::format("{}… ({} bytes)", cli::ReadableKey(std::string_view(value).substr(0, kShownBytes)),
                     value.size());
}

absl::StatusOr<PastPoint> ParsePastPoint(const std::string& text) {
  if (!text.empty() && std::ranges::all_of(text, [](unsigned char c) { return std::isdigit(c) != 0; })) {
    int64_t revision = 0;
    if (absl::SimpleAtoi(text, &revision)) return PastPoint{.revision = revision};
  }
  const absl::StatusOr<WallTime> time = config::ParseTime(text, SystemClock().WallNow());
  if (time.ok()) return PastPoint{.time = *time};
  return BadArguments(fmt::format("neither a revision nor a time: {}", time.status()));
}

absl::StatusOr<int64_t> RevisionOf(const cli::Connection& connection, const PastPoint& point) {
  if (!point.time) return point.revision;
  absl::StatusOr<int64_t> revision = RevisionAt(*ClientOf(connection), *point.time);
  if (revision.ok())
    fmt::print(stderr, "{} is revision {}\n", config::TimeTextWithZone(*point.time), *revision);
  if (!absl::IsUnimplemented(revision.status())) return revision;
  return cli::ExitWith(cli::kExitError,
                       "this server does not record the time of revisions: use a revision instead of a "
                       "time (`get -w json` shows the current one)");
}

absl::StatusOr<int64_t> RevisionFrom(const cli::Connection& connection, const std::string& text) {
  KVORUM_ASSIGN_OR_RETURN(const PastPoint point, ParsePastPoint(text));
  const absl::StatusOr<int64_t> revision = RevisionOf(connection, point);
  if (!revision.ok()) return connection.Explain(revision.status());
  return *revision;
}

std::vector<Command> HistoryCommands() {
  return {
      {.name = "history",
       .usage = "KEY",
       .summary = "Shows the changes to a key, newest first: revision, time, user and value",
       .example = "history config/nginx",
       .group = Group::kKeys,
       .flags = {{"limit", "100", "Maximum number of changes to show (0: all)"},
                 {"lines", "false", "Show the lines that each change has added and removed", true}},
       .is_long = true,
       .output = Output::kText,
       .run = &ShowHistory},
  };
}

}  // namespace kvorum::ctl
