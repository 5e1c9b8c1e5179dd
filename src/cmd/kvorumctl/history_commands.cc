#include <algorithm>
#include <cctype>

#include "absl/strings/numbers.h"
#include "api/client/changes.h"
#include "api/client/client_impl.h"
#include "base/config/time_text.h"
#include "base/counted.h"
#include "base/status.h"
#include "cmd/cli/progress.h"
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

/// The longest value that is shown beside a change.
constexpr size_t kShownBytes = 100;

std::string Short(const std::string& value) {
  if (value.size() <= kShownBytes) return cli::ReadableKey(value);
  return fmt::format("{}… ({} bytes)", cli::ReadableKey(std::string_view(value).substr(0, kShownBytes)),
                     value.size());
}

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
                                  deleted || without_value ? "" : "  " + Short(pair.value)),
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

void PrintPlanned(Session& session, const KeyValue* now, const KeyValue* then) {
  cli::JsonObject object;
  object.Text("key", (now != nullptr ? now : then)->key);
  std::string text;
  for (const auto& [sign, name, pair] : {std::tuple('-', "before", now), std::tuple('+', "after", then)}) {
    if (pair == nullptr) continue;
    if (session.json()) object.Text(name, pair->value);
    text += fmt::format("{} {}: {}{}\n", sign, cli::ReadableKey(pair->key), Short(pair->value),
                        pair->lease == 0 ? "" : fmt::format("  (lease {:016x})", pair->lease));
  }
  session.json() ? session.PrintJson(object.text()) : static_cast<void>(session.out << Colored(text));
}

absl::Status PrintRolledBack(Session& session, const RollbackResult& result, int64_t revision, bool dry_run) {
  session.PrintResult(fmt::format("{} rolled back to revision {}{}",
                                  dry_run ? Counted(result.changed, "key") + " would be"
                                          : Counted(result.changed, "key was", "keys were"),
                                  revision, dry_run && result.changed > 0 ? "; to do it, add --yes" : ""),
                      cli::JsonObject()
                          .Add("changed", result.changed)
                          .Add("revision", revision)
                          .Add("as_of", result.as_of)
                          .Add("dry_run", dry_run));
  if (dry_run && result.changed > 0) {
    session.out.flush();
    cli::PrintNotice(
        fmt::format("to skip keys that change after this preview, use: --to {} --as-of {} --yes\n", revision,
                    result.as_of));
  }
  if (result.conflicts.empty()) return absl::OkStatus();
  for (const std::string& key : result.conflicts)
    session.PrintResult("! " + cli::ReadableKey(key),
                        cli::JsonObject().Text("key", key).Add("conflict", true));
  return cli::ExitWith(cli::kExitError, Counted(result.conflicts.size(), "key was", "keys were") +
                                            " changed in the meantime and not rolled back");
}

absl::Status RollbackCommand(Session& session) {
  if (session.words().size() != 1) return BadArguments("rollback takes one prefix, or one key with --exact");
  if (!session.arguments().IsGiven("to")) return BadArguments("--to REVISION or --to TIME is required");
  KVORUM_ASSIGN_OR_RETURN(const int64_t max_ops, IntegerOf(session.arguments(), "max-txn-ops"));
  KVORUM_ASSIGN_OR_RETURN(const int64_t as_of, IntegerOf(session.arguments(), "as-of"));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  KVORUM_ASSIGN_OR_RETURN(const int64_t revision, RevisionFrom(*connection, session.Text("to")));
  const std::unique_ptr<Client> client = ClientOf(*connection);
  const std::string& name = session.words()[0];
  const KeyRange keys = session.IsOn("exact") ? KeyRange::Key(name) : KeyRange::Prefix(name);

  RollbackOptions options{.dry_run = !session.IsOn("yes"),
                          .max_ops = static_cast<size_t>(std::max<int64_t>(max_ops, 1)),
                          .as_of = as_of};
  uint64_t seen = 0;
  cli::Progress progress("rolled back", cli::Progress::Unit::kKeys);
  options.on_change = [&](const KeyValue* now, const KeyValue* then) {
    progress.Set(++seen, 0);
    if (options.dry_run) PrintPlanned(session, now, then);
  };
  const auto leave_out = [&session](std::string_view reason, const KeyValue& pair) {
    session.PrintResult(fmt::format("~ {}: left out, because {}", cli::ReadableKey(pair.key), reason),
                        cli::JsonObject().Text("key", pair.key).Add("left_out", true));
  };
  options.on_left_out = std::bind_front(leave_out, "its lease has ended");
  options.on_possible_lock = std::bind_front(leave_out, "it has a lease and may be a lock");
  const absl::StatusOr<RollbackResult> result = Rollback(*client, keys, revision, options);
  if (result.ok()) return PrintRolledBack(session, *result, revision, options.dry_run);
  absl::Status error = connection->Explain(result.status());
  if (options.dry_run || seen == 0) return error;
  return cli::WithAdvice(
      error, fmt::format("Some keys may have been rolled back. Run the command again for the rest, through "
                         "any member, or save the keys with `export --rev {}`. That revision is protected "
                         "from automatic compaction for at most an hour.",
                         revision));
}

}  // namespace

std::unique_ptr<Client> ClientOf(const cli::Connection& connection) {
  return Client::Impl::On(connection.cluster(), {.timeout = connection.settings().command_timeout});
}

absl::StatusOr<int64_t> RevisionFrom(const cli::Connection& connection, const std::string& text) {
  if (!text.empty() && std::ranges::all_of(text, [](unsigned char c) { return std::isdigit(c) != 0; })) {
    int64_t revision = 0;
    if (absl::SimpleAtoi(text, &revision)) return revision;
  }
  const absl::StatusOr<WallTime> time = config::ParseTime(text, SystemClock().WallNow());
  if (!time.ok())
    return BadArguments(
        fmt::format("neither a revision nor a time: {}", std::string(time.status().message())));
  const std::unique_ptr<Client> client = ClientOf(connection);
  absl::StatusOr<int64_t> revision = RevisionAt(*client, *time);
  if (revision.ok()) {
    fmt::print(stderr, "{} is revision {}\n", config::TimeTextWithZone(*time), *revision);
    return revision;
  }
  if (absl::IsUnimplemented(revision.status())) {
    return cli::ExitWith(cli::kExitError,
                         "this server does not record the time of revisions: use a revision instead of a "
                         "time (`get -w json` shows the current one)");
  }
  return connection.Explain(revision.status());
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
      {.name = "rollback",
       .usage = "PREFIX",
       .summary = "Restores keys to an earlier state, except those that others change in the meantime",
       .example = "rollback config/ --to 10:30",
       .group = Group::kKeys,
       .flags = {{"to", "", "A revision, or a time: 10:30, '2026-05-01 10:30', 15m ago"},
                 {"yes", "false", "Make the changes; without this flag, they are only shown", true},
                 {"as-of", "0", "Revision printed by the preview: keys that changed after it are skipped"},
                 {"exact", "false", "Only this key, not all keys that begin with it", true},
                 {"max-txn-ops", "64", "Maximum number of keys per transaction"}},
       .output = Output::kText,
       .run = &RollbackCommand},
  };
}

}  // namespace kvorum::ctl
