#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "bootstrap/notes.h"
#include "member/greeting.h"

namespace kvorum::bootstrap {

// What a machine that was started with --join makes of the answers to its greetings.
//
// Founding has two steps. A machine that finds all named machines empty *promises* to found the cluster that
// their greetings determine; that cluster's ID is a hash of them. It founds it once all have made this
// promise. Promises and IDs are on the disk before anybody hears of them. Two clusters cannot come of one
// list: a founder never promises again, and each process puts a new random number into the hash, so no
// promise returns.
//
// A machine that has met a cluster, or finds one in its archive, promises nothing. Nor does one whose earlier
// promise names a majority that is gone: they may have run. Members that the list does not name call the
// named machines, which listen for that before they promise. Only if every named machine is emptied while no
// other member runs, and there is no archive, nothing is left to tell.
//
// Two processes must never run under one ID. A copy of a directory that starts at another address never takes
// that ID. A copy of a whole volume looks like a member that has moved; it is refused if the original
// answers. Not covered: such a copy that starts while the original is down or cut off. One of the two ends
// when they meet; until then, it is like a directory that was set back (survey.h).

struct Reply {
  std::string url;
  absl::StatusOr<member::Greeting> greeting;
};

struct Round {
  member::Greeting own;
  std::vector<Reply> replies;
  /// The peer URLs of the machines that may found a cluster; empty if that is not fixed.
  std::vector<std::string> founding_list{};
  bool may_found = true;
  bool restores = false;  ///< a new cluster has a single founder, from which the others get the data
  /// It has been answering for so long that members which the list does not name would have called.
  bool has_listened = true;
  /// A cluster in the archive. May be null.
  std::function<absl::StatusOr<std::optional<ClusterId>>()> find_archived = nullptr;
};

// Both change the note to what has to be saved, whatever they return. OK: the member may start. Errors:
// Unavailable, with what it waits for; apply::RemovedError; FailedPrecondition for a clone.

/// For IdentityNote::Stage::kEmpty.
absl::Status JudgeNewcomer(const Round& round, IdentityNote& note);

struct Directory {
  std::string path;  ///< of the note
  bool has_log = true;
};
/// For a machine that has had a place.
absl::Status JudgeReturn(const Round& round, const Directory& directory, IdentityNote& note);

/// In place of that with --force-new-cluster. Errors: FailedPrecondition while the cluster has a leader.
absl::Status JudgeForcing(const Round& round, const IdentityNote& note);

}  // namespace kvorum::bootstrap
