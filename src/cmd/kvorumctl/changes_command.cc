#include <algorithm>
#include <optional>

#include "base/counted.h"
#include "base/status.h"
#include "cmd/cli/change_line.h"
#include "cmd/kvorumctl/change_reader.h"
#include "cmd/kvorumctl/change_summary.h"
#include "cmd/kvorumctl/cluster_archive.h"
#include "cmd/kvorumctl/command.h"
#include "cmd/kvorumctl/history_commands.h"
#include "fmt/format.h"
#include "fmt/ostream.h"
#include "kvorum/history.h"

namespace kvorum::ctl {
namespace {

constexpr size_t kShownGroups = 20;

/// The output of `changes`: a line for each change that passes the filters, and then the summary.
class ChangePrinter {
 public:
  ChangePrinter(Session* session, const std::string& prefix)
      : session_(*session), summary_(prefix), finder_(prefix) {}

  bool has_seen_changes() const { return has_seen_changes_; }

  absl::Status Print(const archive::Change& change) {
    has_seen_changes_ = true;
    const bool has_kind = change.is_deletion || !session_.IsOn("deleted");
    const bool wants_user = session_.arguments().IsGiven("by");
    if (has_kind && wants_user && change.user.empty()) ++without_user_;
    const bool is_listed = has_kind && (!wants_user || change.user == session_.Text("by"));
    finder_.Add(change, is_listed);
    if (!is_listed) return absl::OkStatus();
    summary_.Add(change);
    if (session_.json()) {
      session_.PrintJson(JsonOf(change).text());
    } else {
      session_.out << cli::ChangeLine(change.unix_seconds, change.user,
                                      change.is_deletion ? std::nullopt : std::optional(change.value_bytes),
                                      change.revision, change.key)
                   << '\n';
    }
    return session_.out ? absl::OkStatus() : OutputError();
  }

  void PrintSummary() {
    PrintGroups(summary_.Groups());
    const undo::DeletionFinder::Found found = finder_.Finish();
    for (const undo::Deletion& deletion : found.deletions) PrintDeletion(deletion);
    if (found.left_out > 0) {
      session_.PrintResult(fmt::format("\nNot shown: {}. A longer prefix or a later --since shows them.",
                                       Counted(found.left_out, "smaller deletion")),
                           cli::JsonObject().Add("deletions_left_out", found.left_out));
    }
    session_.out.flush();
    if (without_user_ == 0) return;
    cli::PrintNotice(
        fmt::format("Warning: --by has left out {} without a known user. Users are recorded while "
                    "authentication is on, and only "
                    "root sees them\n",
                    Counted(without_user_, "change")));
  }

 private:
  static cli::JsonObject JsonOf(const archive::Change& change) {
    cli::JsonObject object;
    object.Add("revision", change.revision)
        .Text("key", change.key)
        .Text("change", change.is_deletion   ? "deleted"
                        : change.is_creation ? "created"
                                             : "changed");
    if (change.unix_seconds != 0) object.Add("unix_seconds", change.unix_seconds);
    if (!change.user.empty()) object.Text("user", change.user);
    if (!change.is_deletion) object.Add("value_bytes", change.value_bytes);
    return object;
  }

  void PrintGroups(const std::vector<ChangeSummary::Group>& groups) {
    constexpr std::string_view kGroupColumns = "{:>9} {:>9} {:>9}  {}";
    const size_t shown = session_.json() ? groups.size() : std::min(groups.size(), kShownGroups);
    if (!session_.json()) {
      session_.out << (groups.empty()
                           ? "no changes"
                           : "\n" + fmt::format(kGroupColumns, "DELETED", "CREATED", "CHANGED", "PREFIX"))
                   << '\n';
    }
    for (const ChangeSummary::Group& group : std::span(groups).first(shown)) {
      session_.PrintResult(fmt::format(kGroupColumns, group.deleted, group.created, group.changed,
                                       group.prefix.empty() ? "(none)" : cli::ReadableKey(group.prefix)),
                           cli::JsonObject()
                               .Text("prefix", group.prefix)
                               .Add("deleted", group.deleted)
                               .Add("created", group.created)
                               .Add("changed", group.changed));
    }
    if (shown < groups.size())
      fmt::print(session_.out, "and {}\n", Counted(groups.size() - shown, "more prefix", "more prefixes"));
  }

  void PrintDeletion(const undo::Deletion& deletion) {
    const std::string keys = Counted(deletion.keys, "key");
    const std::string what =
        deletion.kubernetes_namespace.empty()
            ? keys
            : fmt::format("the namespace {}, with {}", cli::ReadableKey(deletion.kubernetes_namespace), keys);
    const std::string command = UndoCommand(deletion);
    std::string undo = fmt::format("To preview the undo{}:\n  {}",
                                   deletion.is_unfinished ? ", once the namespace is gone" : "", command);
    if (command.empty()) {
      undo = fmt::format(
          "No command line can name {}: use the console, or a shorter prefix with --deleted {}-{}.",
          cli::ReadableKey(deletion.prefix), deletion.first_revision, deletion.last_revision);
    }
    if (command.empty() && session_.json()) return;
    session_.PrintResult(fmt::format("\nDeleted{} at {}: {}. {}",
                                     deletion.user.empty() ? "" : " by " + cli::ReadableKey(deletion.user),
                                     cli::ChangeTime(deletion.first_unix_seconds), what, undo),
                         cli::JsonObject().Text("undo", command).Add("keys", deletion.keys));
  }

  Session& session_;
  ChangeSummary summary_;
  undo::DeletionFinder finder_;
  int64_t without_user_ = 0;
  bool has_seen_changes_ = false;
};

/// The first wanted change: a revision if the member can resolve --since, and otherwise a time.
archive::Goal FirstChange(cli::Connection& connection, const HistoryReach& reach,
                          const std::optional<PastPoint>& since) {
  if (!since) return {.revision = reach.compact_revision + 1};
  if (!since->time) return {.revision = since->revision};
  const absl::StatusOr<int64_t> before =
      RevisionAt(*ClientOf(connection), *since->time - std::chrono::seconds(1));
  if (before.ok()) return {.revision = *before + 1};
  return {.unix_seconds = std::chrono::system_clock::to_time_t(*since->time)};
}

absl::Status ShowChanges(Session& session) {
  if (session.words().size() > 1) return BadArguments("changes takes at most one prefix");
  const std::string prefix = session.words().empty() ? "" : session.words()[0];
  std::optional<PastPoint> since;
  if (session.arguments().IsGiven("since")) {
    KVORUM_ASSIGN_OR_RETURN(since, ParsePastPoint(session.Text("since")));
  }
  KVORUM_ASSIGN_OR_RETURN(cli::Connection * connection, session.Connect());
  KVORUM_ASSIGN_OR_RETURN(const HistoryReach reach, ReachForChanges(*connection));
  ChangePrinter printer(&session, prefix);
  absl::Status incomplete;
  const archive::Goal first = FirstChange(*connection, reach, since);
  archive::ChangeWindow window(
      {.first = first,
       .prefix = prefix,
       .now_seconds = std::chrono::system_clock::to_time_t(SystemClock().WallNow()),
       .value_bytes = [values = undo::DeletionFinder::ValuePrefix()](
                          std::string_view key) { return key.starts_with(values) ? SIZE_MAX : 0; },
       .detail = undo::Detail::kLease,
       .on_change = std::bind_front(&ChangePrinter::Print, &printer),
       .on_gap =
           [&incomplete](int64_t revision, int64_t unix_seconds) {
             incomplete.Update(cli::ExitWith(
                 cli::kExitError,
                 fmt::format("the list is complete only after {}. Earlier changes are not in the archive, or "
                             "are in an earlier timeline, which `kvorumutl changes --timeline` reads",
                             PointText(revision, unix_seconds))));
             return absl::OkStatus();
           }});
  absl::Status archive_error;
  KVORUM_RETURN_IF_ERROR(ReadChanges(*connection, session.Text(kArchiveKeyFlag.name), reach,
                                     undo::DeletionFinder::ValuePrefix(), window, archive_error));
  if (!archive_error.ok()) incomplete = archive_error;
  printer.PrintSummary();
  if (!since && reach.compact_revision > 0) {
    cli::PrintNotice(
        fmt::format("the list begins after the last compaction, at {}; --since goes further back\n",
                    PointText(reach.compact_revision, reach.compact_unix_seconds)));
  }
  if (incomplete.ok() && !printer.has_seen_changes() && prefix.contains('*'))
    return BadArguments(
        "the prefix is literal, and no changed key begins with it: leave out the * and what follows");
  return incomplete;
}

}  // namespace

std::vector<Command> ChangesCommands() {
  return {
      {.name = "changes",
       .usage = "[PREFIX]",
       .summary = "Lists the changes under a prefix, sums them up, and shows how to undo deletions",
       .example = "changes config/ --since 2h --deleted",
       .group = Group::kKeys,
       .flags = {{"since", "", "A time, such as 10:30 or 2h, or a revision (default: the last compaction)"},
                 {"deleted", "false", "Only deletions", true},
                 {"by", "", "Only the changes that this user has made (--user logs in)"},
                 kArchiveKeyFlag},
       .output = Output::kText,
       .run = &ShowChanges}};
}

}  // namespace kvorum::ctl
