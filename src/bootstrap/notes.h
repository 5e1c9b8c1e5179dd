#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/env.h"
#include "cluster/cluster.h"
#include "health/cluster_health.h"
#include "raft/types.h"

namespace kvorum::bootstrap {

// Small files in the member's directory, which outlast a repair (docs/formats.md, "Notes"). Each is
// replaced as a whole, durably.

/// What a member remembers of its cluster, outside of the log and the database.
struct PeerNote {
  struct Peer {
    std::vector<std::string> urls;
    bool votes = false;
    uint64_t mark = 0;     ///< see replication::PeerMarks
    uint64_t repairs = 0;  ///< when the mark was taken; a later repair voids it
    bool operator==(const Peer&) const = default;
  };
  ClusterId cluster;
  MemberId id;
  std::map<MemberId, Peer> others;
  bool compresses = false;   ///< its database does, and so must the one that a repair puts in its place
  bool has_v2_keys = false;  ///< or has had: the log after a snapshot may depend on keys that are gone now
  bool operator==(const PeerNote&) const = default;
};

/// How far the last repair has come.
struct RepairNote {
  enum class Stage : uint8_t {
    kNone,
    kFound,      ///< nothing was touched yet
    kDecided,    ///< the others have enough, and the floor is known; the files are being set aside
    kRefilling,  ///< the member runs, and gets its data from the leader
    kDone,
  };
  enum class Cause : uint8_t {
    kDatabase,  ///< the log still tells what the member has promised
    kLog,       ///< it is damaged, or older than it should be, or gone
  };
  enum class Evidence : uint8_t {
    kReported,    ///< by the running member, which may have known more than the files show
    kInFiles,     ///< so it is void if they are sound when they are read again
    kUnreadable,  ///< likewise, and it counts only if it lasts
    kForgotten,   ///< the others have seen more of the log
  };
  Stage stage = Stage::kNone;
  Cause cause = Cause::kLog;
  Evidence evidence = Evidence::kReported;
  health::Repair repair;
  /// It was found before the last repair was done, so the files that were set aside then are the better ones.
  bool interrupts = false;
  /// The note itself was damaged, so nobody knows whether a repair was under way. Not stored.
  bool is_guess = false;

  // From kDecided on.
  ClusterId cluster;
  MemberId id;
  raft::Term term;      ///< the member may have voted in it, but in no later one
  raft::EntryId floor;  ///< see raft::Config
  bool erases = false;  ///< there is no room for the old files, and another member has proved a sound copy
};

/// Who a machine that was started with --join is.
struct IdentityNote {
  enum class Stage : uint8_t {
    kEmpty,
    kPlaced,   ///< it belongs to a cluster, but has not run
    kStarted,  ///< it has a log
    kRemoved,  ///< it has heard of its removal, but not whether it may come back
    kLeaving,  ///< its files are being set aside, so that it can join as a new member
  };
  Stage stage = Stage::kEmpty;
  MemberId id{};
  ClusterId cluster{};  ///< while it is empty: one that it has met
  // At its last start.
  std::vector<std::string> peer_urls{};
  uint64_t birthmark = 0;  ///< of the directory; a copy has another

  ClusterId promise{};                     ///< the cluster that it has agreed to found, or has founded
  std::vector<cluster::Member> members{};  ///< the first voters of that, or those that it has joined
  bool owes_restore = false;               ///< that cluster begins with a backup, which is not in place yet
  bool operator==(const IdentityNote&) const = default;
};

std::string EncodeNote(const IdentityNote& note);
std::string EncodeNote(const PeerNote& note);
std::string EncodeNote(const RepairNote& note);
// Nothing if it is damaged.
std::optional<IdentityNote> DecodeIdentityNote(std::string_view content);
std::optional<PeerNote> DecodePeerNote(std::string_view content);
std::optional<RepairNote> DecodeRepairNote(std::string_view content);

// Nothing if it is missing or damaged.
absl::StatusOr<std::optional<IdentityNote>> ReadIdentityNote(Env& env, const std::string& member_dir);
/// Also if it stays unreadable: a running member writes it anew.
std::optional<PeerNote> ReadPeerNote(Env& env, const std::string& member_dir);
/// Whether that file is there, in whatever state.
absl::StatusOr<bool> HasServed(Env& env, const std::string& member_dir);
/// One that is damaged asks for another repair, because the floor is lost with it.
absl::StatusOr<RepairNote> ReadRepairNote(Env& env, const std::string& member_dir);
absl::Status WriteNote(Env& env, const std::string& member_dir, const IdentityNote& note);
absl::Status WriteNote(Env& env, const std::string& member_dir, const PeerNote& note);
/// Removes the file for Stage::kNone.
absl::Status WriteNote(Env& env, const std::string& member_dir, const RepairNote& note);

/// The index of the last database that came from another member, until the rest have confirmed it; else 0
/// (repair/verdicts.h). A note that cannot be read says that there was one.
uint64_t ReadCopyNote(Env& env, const std::string& member_dir);
absl::Status WriteCopyNote(Env& env, const std::string& member_dir, uint64_t index);

/// Of the peers, of repairs and of a copy.
absl::Status RemoveNotes(Env& env, const std::string& member_dir);

/// The point that a restore has made this member from, in words; empty if there was none, or the note is
/// damaged. Members of different origins have different data under the same log.
absl::StatusOr<std::string> ReadOrigin(Env& env, const std::string& member_dir);
absl::Status WriteOrigin(Env& env, const std::string& member_dir, std::string_view origin);

}  // namespace kvorum::bootstrap
