#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <vector>
#include "base/ids.h"

namespace kvorum::health {

/// Who can find a problem. Members export their problems in the metric kvorum_problem_severity.
enum class Finder : uint8_t { kMembers, kDoctor };

/// One row for each problem code: the constant, the name, and the Finder. Scripts and alert rules compare the
/// names, so a name must not change. Each has an entry in docs/guide/troubleshooting.md, "Problem codes".
#define KVORUM_FOR_EACH_PROBLEM(X)                        \
  X(kQuorumLost, "quorum-lost", kMembers)                 \
  X(kNoLeader, "no-leader", kMembers)                     \
  X(kLowTolerance, "low-tolerance", kMembers)             \
  X(kFewVoters, "few-voters", kMembers)                   \
  X(kZoneAtRisk, "zone-at-risk", kMembers)                \
  X(kPaused, "paused", kMembers)                          \
  X(kMixedVersions, "mixed-versions", kMembers)           \
  X(kHistoryConflict, "history-conflict", kMembers)       \
  X(kNoSpaceAlarm, "nospace-alarm", kMembers)             \
  X(kCorruptAlarm, "corrupt-alarm", kMembers)             \
  X(kFlagDiffers, "flag-differs", kMembers)               \
  X(kPlaintextPeers, "plaintext-peers", kMembers)         \
  X(kMemberUnreachable, "member-unreachable", kMembers)   \
  X(kMembersApart, "members-apart", kMembers)             \
  X(kMemberLagging, "member-lagging", kMembers)           \
  X(kMemberStarting, "member-starting", kMembers)         \
  X(kMemberNotVoting, "member-not-voting", kMembers)      \
  X(kMemberStalled, "member-stalled", kMembers)           \
  X(kMemberHung, "member-hung", kMembers)                 \
  X(kMemberCorrupt, "member-corrupt", kMembers)           \
  X(kHashMismatch, "hash-mismatch", kMembers)             \
  X(kDiffersFromEtcd, "differs-from-etcd", kMembers)      \
  X(kUnconfirmed, "unconfirmed", kMembers)                \
  X(kMemberRepaired, "member-repaired", kMembers)         \
  X(kFilesKept, "files-kept", kMembers)                   \
  X(kImportKept, "import-kept", kMembers)                 \
  X(kDatabaseFull, "database-full", kMembers)             \
  X(kDatabaseFragmented, "database-fragmented", kMembers) \
  X(kLiveDataLarge, "live-data-large", kMembers)          \
  X(kDiskFull, "disk-full", kMembers)                     \
  X(kDiskSlow, "disk-slow", kMembers)                     \
  X(kOpenFiles, "open-files", kMembers)                   \
  X(kOverloaded, "overloaded", kMembers)                  \
  X(kSlowRequests, "slow-requests", kMembers)             \
  X(kUnstable, "unstable", kMembers)                      \
  X(kCertificateExpires, "certificate-expires", kMembers) \
  X(kArchiveFailing, "archive-failing", kMembers)         \
  X(kArchiveBehind, "archive-behind", kMembers)           \
  X(kArchiveCutShort, "archive-cut-short", kMembers)      \
  X(kArchiveAhead, "archive-ahead", kMembers)             \
  X(kArchiveStopped, "archive-stopped", kMembers)         \
  X(kDictionariesKept, "dictionaries-kept", kMembers)     \
  X(kPrefixFull, "prefix-full", kMembers)                 \
  X(kSettingIgnored, "setting-ignored", kMembers)         \
  X(kTlsFilesRejected, "tls-files-rejected", kMembers)    \
  X(kShadowPromoted, "shadow-promoted", kMembers)         \
  X(kSnapshotIncomplete, "snapshot-incomplete", kMembers) \
  X(kEmptyPassword, "empty-password", kDoctor)            \
  X(kOlderClients, "older-clients", kDoctor)              \
  X(kClockSkew, "clock-skew", kDoctor)                    \
  X(kMemberError, "member-error", kDoctor)                \
  X(kNotChecked, "not-checked", kDoctor)                  \
  X(kNoBackup, "no-backup", kDoctor)                      \
  X(kArchiveRange, "archive-range", kDoctor)

#define KVORUM_PROBLEM_CONSTANT(constant, name, finder) constant,
enum class Code : uint8_t { KVORUM_FOR_EACH_PROBLEM(KVORUM_PROBLEM_CONSTANT) };
#undef KVORUM_PROBLEM_CONSTANT

struct CodeRow {
  Code code;
  std::string_view name;
  Finder finder;
};
#define KVORUM_PROBLEM_ROW(constant, name, finder) {Code::constant, name, Finder::finder},
inline constexpr CodeRow kCodes[] = {KVORUM_FOR_EACH_PROBLEM(KVORUM_PROBLEM_ROW)};
#undef KVORUM_PROBLEM_ROW

constexpr std::string_view NameOf(Code code) { return kCodes[static_cast<size_t>(code)].name; }

/// The numbers are the values of the metric kvorum_problem_severity. A note needs no action.
enum class Severity : uint8_t { kNote = 1, kWarning, kCritical };
constexpr std::string_view NameOf(Severity severity) {
  return severity == Severity::kCritical ? "critical" : severity == Severity::kWarning ? "warning" : "note";
}

/// No logic may depend on the two texts.
struct Problem {
  Code code{};
  Severity severity = Severity::kNote;
  MemberId member;  ///< 0 for the cluster as a whole
  std::string what;
  std::string remedy;  ///< what a person has to do or decide, a line for each alternative; may be empty
  /// To be run after the remedy, in this order and exactly as written. remedies_test.py runs them.
  std::vector<std::string> commands{};

  /// The remedy and its commands, in one text.
  std::string Advice() const;
};

}  // namespace kvorum::health
