#include "cmd/kvorumctl/change_reader.h"

#include <utility>
#include <vector>

#include "base/status.h"
#include "cmd/cli/exit.h"
#include "proto/history.pb.h"

namespace kvorum::ctl {
namespace {

undo::Change ChangeOf(kvorumpb::LoggedChange& logged) {
  undo::Change change{.revision = logged.revision(),
                      .unix_seconds = logged.unix_seconds(),
                      .user = std::move(*logged.mutable_user()),
                      .key = std::move(*logged.mutable_key()),
                      .is_creation = logged.created(),
                      .is_deletion = logged.deleted(),
                      .value_bytes = static_cast<size_t>(logged.value_bytes()),
                      .value = std::move(*logged.mutable_value())};
  if (!logged.has_previous()) return change;
  mvccpb::KeyValue& previous = *logged.mutable_previous();
  change.previous = {.value = std::move(*previous.mutable_value()),
                     .create_revision = previous.create_revision(),
                     .mod_revision = previous.mod_revision(),
                     .lease = previous.lease(),
                     .has_lease_ended = logged.has_lease_ended()};
  return change;
}

/// Returns false if a compaction has overtaken the reading. The window gets whole revisions only.
absl::StatusOr<bool> ReadMembersHistory(cli::Connection& connection, const HistoryReach& reach,
                                        const std::string& value_prefix, archive::ChangeWindow& window) {
  const archive::ChangeWindow::Options& options = window.options();
  KVORUM_RETURN_IF_ERROR(window.Begin(reach.compact_revision, reach.compact_unix_seconds));
  kvorumpb::LogRequest request;
  request.set_prefix(options.prefix);
  request.set_value_prefix(value_prefix);
  request.set_from_revision(window.next_revision());
  request.set_to_revision(reach.current_revision);
  request.set_detail(options.detail == undo::Detail::kValue ? kvorumpb::LogRequest::VALUE
                                                            : kvorumpb::LogRequest::LEASE);
  request.set_detail_to_revision(options.detail_to);
  std::vector<undo::Change> waiting;
  while (request.from_revision() != 0) {
    auto response =
        connection.CallRaw<kvorumpb::LogResponse>("/kvorumpb.History/Log", request, client::Retry::kYes);
    if (absl::IsOutOfRange(response.status())) return false;
    if (!response.ok()) return connection.Explain(response.status());
    for (kvorumpb::LoggedChange& change : *response->mutable_changes()) waiting.push_back(ChangeOf(change));
    const int64_t whole =
        response->next_revision() == 0 ? reach.current_revision : response->next_revision() - 1;
    auto change = waiting.begin();
    for (; change != waiting.end() && change->revision <= whole; ++change) {
      if (window.Enter(change->revision, change->unix_seconds))
        KVORUM_RETURN_IF_ERROR(window.Add(std::move(*change)));
    }
    waiting.erase(waiting.begin(), change);
    window.Pass(whole);
    request.set_from_revision(response->next_revision());
    request.set_from_position(response->next_position());
  }
  return true;
}

}  // namespace

absl::StatusOr<HistoryReach> ReachForChanges(cli::Connection& connection) {
  absl::StatusOr<HistoryReach> reach = ReadHistoryReach(connection);
  if (reach.ok()) return reach;
  if (!absl::IsUnimplemented(reach.status())) return connection.Explain(reach.status());
  return cli::ExitWith(cli::kExitError, "this server cannot list changes",
                       "Connect directly to a member that runs Kvorum.");
}

absl::Status ReadChanges(cli::Connection& connection, const std::string& key_file, HistoryReach reach,
                         const std::string& value_prefix, archive::ChangeWindow& window,
                         absl::Status& archive_error) {
  constexpr int kMaxReplays = 10;
  int replays = 0;
  for (int64_t replayed_for = 0;;) {
    if (archive_error.ok() && replayed_for != reach.compact_revision &&
        window.Lacks(reach.compact_revision, reach.compact_unix_seconds)) {
      if (++replays > kMaxReplays) {
        return cli::ExitWith(cli::kExitError, "the history is compacted faster than the archive can be read",
                             "Let the compaction keep more history, or pause it, and repeat the command.");
      }
      replayed_for = reach.compact_revision;
      archive_error = RebuildFromArchive(
          connection, key_file, reach, {.changes = &window},
          [](backend::Backend&, const restore::RebuiltPoint&) { return absl::OkStatus(); });
    } else {
      KVORUM_ASSIGN_OR_RETURN(const bool is_complete,
                              ReadMembersHistory(connection, reach, value_prefix, window));
      if (is_complete) return window.Finish();
    }
    KVORUM_ASSIGN_OR_RETURN(reach, ReachForChanges(connection));
  }
}

}  // namespace kvorum::ctl
