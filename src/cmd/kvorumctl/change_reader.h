#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cmd/cli/connection.h"
#include "cmd/kvorumctl/cluster_archive.h"
#include "operations/archive/reader/change_window.h"

namespace kvorum::ctl {

/// Like ReadHistoryReach, with errors from cli::ExitWith.
absl::StatusOr<HistoryReach> ReachForChanges(cli::Connection& connection);

/// Passes the changes that `window` wants, up to `reach.current_revision` or later. Takes them from the
/// member's history, and from the archive whenever a compaction has removed some, even during this call.
/// Changes of keys with `value_prefix` have their values. If the archive cannot be read, `archive_error` says
/// why before the window learns of the gap.
absl::Status ReadChanges(cli::Connection& connection, const std::string& key_file, HistoryReach reach,
                         const std::string& value_prefix, archive::ChangeWindow& window,
                         absl::Status& archive_error);

}  // namespace kvorum::ctl
