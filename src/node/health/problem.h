#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include <vector>
#include "base/ids.h"

namespace kvorum::health {

/// Each has an entry in docs/guide/troubleshooting.md, "Problem codes".
enum class Code : uint8_t {
  kQuorumLost,
  kNoLeader,
  kLowTolerance,
  kFewVoters,
  kZoneAtRisk,
  kPaused,
  kMixedVersions,
  kHistoryConflict,
  kNoSpaceAlarm,
  kCorruptAlarm,
  kFlagDiffers,
  kPlaintextPeers,
  kMemberUnreachable,
  kMembersApart,
  kMemberLagging,
  kMemberStarting,
  kMemberNotVoting,
  kMemberStalled,
  kMemberHung,
  kMemberCorrupt,
  kHashMismatch,
  kMemberRepaired,
  kFilesKept,
  kImportKept,
  kDatabaseFull,
  kDatabaseFragmented,
  kDiskFull,
  kDiskSlow,
  kOpenFiles,
  kOverloaded,
  kCertificateExpires,
  kArchiveFailing,
  kArchiveBehind,
  kArchiveCutShort,
  kArchiveStopped,
  kDictionariesKept,
  kPrefixFull,
  kSettingIgnored,
  kTlsFilesRejected,
  kShadowPromoted,
  kSnapshotIncomplete,
  // Only `kvorumctl doctor` can find these.
  kEmptyPassword,
  kOlderClients,
  kClockSkew,
  kMemberError,
  kNotChecked,
  kNoBackup,
  kArchiveRange,
};
/// In the order of Code. Scripts and alert rules compare these names, so they must not change.
inline constexpr auto kCodeNames =
    std::to_array<std::string_view>({"quorum-lost",         "no-leader",           "low-tolerance",
                                     "few-voters",          "zone-at-risk",        "paused",
                                     "mixed-versions",      "history-conflict",    "nospace-alarm",
                                     "corrupt-alarm",       "flag-differs",        "plaintext-peers",
                                     "member-unreachable",  "members-apart",       "member-lagging",
                                     "member-starting",     "member-not-voting",   "member-stalled",
                                     "member-hung",         "member-corrupt",      "hash-mismatch",
                                     "member-repaired",     "files-kept",          "import-kept",
                                     "database-full",       "database-fragmented", "disk-full",
                                     "disk-slow",           "open-files",          "overloaded",
                                     "certificate-expires", "archive-failing",     "archive-behind",
                                     "archive-cut-short",   "archive-stopped",     "dictionaries-kept",
                                     "prefix-full",         "setting-ignored",     "tls-files-rejected",
                                     "shadow-promoted",     "snapshot-incomplete", "empty-password",
                                     "older-clients",       "clock-skew",          "member-error",
                                     "not-checked",         "no-backup",           "archive-range"});
static_assert(kCodeNames.size() == static_cast<size_t>(Code::kArchiveRange) + 1);
constexpr std::string_view NameOf(Code code) { return kCodeNames[static_cast<size_t>(code)]; }

/// The numbers are the values of the metric kvorum_problem_severity. A note needs no action.
enum class Severity : uint8_t { kNote = 1, kWarning, kCritical };
constexpr std::string_view NameOf(Severity severity) {
  return severity == Severity::kCritical ? "critical" : severity == Severity::kWarning ? "warning" : "note";
}

/// No logic may depend on the two texts.
struct Problem {
  Code code;
  Severity severity;
  MemberId member;  ///< 0 for the cluster as a whole
  std::string what;
  std::string remedy;  ///< what a person has to do or decide, a line for each alternative; may be empty
  /// To be run after the remedy, in this order and exactly as written. remedies_test.py runs them.
  std::vector<std::string> commands{};

  /// The remedy and its commands, in one text.
  std::string Advice() const;
};

}  // namespace kvorum::health
