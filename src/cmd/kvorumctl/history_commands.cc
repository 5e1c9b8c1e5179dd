#include <algorithm>
#include <cctype>

#include "absl/strings/numbers.h"
#include "base/status.h"
#include "client/client_impl.h"
#include "cmd/cli/progress.h"
#include "cmd/cli/readable.h"
#include "cmd/cli/terminal.h"
#include "cmd/cli/time_text.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/point.h"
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

absl::Status History(Session& session) {
  if (session.words().size() != 1) return BadArguments("history takes one key");
  KVORUM_ASSIGN_OR_RETURN(const int64_t limit, IntegerOf(session.arguments(), "limit"));
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  const std::unique_ptr<Client> client = ClientOf(*connection);
  const auto changes =
      HistoryOf(*client, session.words()[0], limit <= 0 ? SIZE_MAX : static_cast<size_t>(limit));
  if (!changes.ok()) return connection->Explain(changes.status());
  if (changes->empty()) return cli::ExitWith(cli::kExitError, "there is no history of this key");
  for (const Change& change : *changes) {
    const KeyValue& pair = change.event.pair;
    const bool deleted = change.event.type == Event::Type::kDelete;
    fmt::print(session.out, "{:>10}  {:19}  {}{}{}\n", pair.mod_revision,
               change.time ? cli::TimeText(*change.time) : "-", change.user.empty() ? "" : change.user + "  ",
               deleted             ? "deleted"
               : pair.version == 1 ? "created  "
                                   : "changed  ",
               deleted ? "" : Short(pair.value));
  }
  return absl::OkStatus();
}

absl::Status Roll(Session& session) {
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
  const bool colored = cli::IsTerminal(1);
  const auto print = [&](char sign, const KeyValue& pair) {
    const std::string line = fmt::format("{} {}: {}{}", sign, cli::ReadableKey(pair.key), Short(pair.value),
                                         pair.lease == 0 ? "" : fmt::format("  (lease {:016x})", pair.lease));
    colored ? fmt::print(session.out, "\x1b[{}m{}\x1b[0m\n", sign == '-' ? 31 : 32, line)
            : fmt::print(session.out, "{}\n", line);
  };
  options.on_change = [&](const KeyValue* now, const KeyValue* then) {
    progress.Set(++seen, 0);
    if (!options.dry_run) return;
    if (now != nullptr) print('-', *now);
    if (then != nullptr) print('+', *then);
  };
  options.on_left_out = [&](const KeyValue& then) {
    fmt::print(session.out, "~ {}: left out, because its lease has ended\n", cli::ReadableKey(then.key));
  };
  const absl::StatusOr<RollbackResult> result = Rollback(*client, keys, revision, options);
  if (!result.ok()) return connection->Explain(result.status());
  if (options.dry_run) {
    fmt::print(session.out, "{} keys would be rolled back to revision {}{}\n", result->changed, revision,
               result->changed > 0 ? "; to do it, add --yes" : "");
    if (result->changed > 0) {
      session.out.flush();
      fmt::print(stderr, "to leave alone what changes from now on: --to {} --as-of {} --yes\n", revision,
                 result->as_of);
    }
    return absl::OkStatus();
  }
  fmt::print(session.out, "{} keys were rolled back to revision {}\n", result->changed, revision);
  if (result->conflicts.empty()) return absl::OkStatus();
  for (const std::string& key : result->conflicts) fmt::print(session.out, "! {}\n", cli::ReadableKey(key));
  return cli::ExitWith(
      cli::kExitError,
      fmt::format("{} keys were changed in the meantime and not rolled back", result->conflicts.size()));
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
  const absl::StatusOr<WallTime> time = cli::ParseTime(text, SystemClock().WallNow());
  if (!time.ok())
    return BadArguments(
        fmt::format("neither a revision nor a time: {}", std::string(time.status().message())));
  const std::unique_ptr<Client> client = ClientOf(connection);
  absl::StatusOr<int64_t> revision = RevisionAt(*client, *time);
  if (revision.ok()) {
    fmt::print(stderr, "{} is revision {}\n", cli::TimeTextWithZone(*time), *revision);
    return revision;
  }
  if (absl::IsUnimplemented(revision.status())) {
    return cli::ExitWith(cli::kExitError,
                         "this server does not know when revisions were made: use a revision instead of a "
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
       .flags = {{"limit", "100", "Maximum number of changes to show (0: all)"}},
       .is_long = true,
       .run = &History},
      {.name = "rollback",
       .usage = "PREFIX",
       .summary = "Restores keys to an earlier state, except those that others change in the meantime",
       .example = "rollback config/ --to 10:30",
       .group = Group::kKeys,
       .flags = {{"to", "", "A revision, or a time: 10:30, '2026-05-01 10:30', 15m ago"},
                 {"yes", "false", "Make the changes; without this flag, they are only shown", true},
                 {"as-of", "0",
                  "The revision that a preview has named: keys that have changed since are left alone"},
                 {"exact", "false", "Only this key, not all keys that begin with it", true},
                 {"max-txn-ops", "64", "Maximum number of keys per transaction"}},
       .run = &Roll},
  };
}

}  // namespace kvorum::ctl
