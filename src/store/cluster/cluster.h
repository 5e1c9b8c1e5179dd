#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/ids.h"
#include "consensus/raft/types.h"
#include "store/backend/backend.h"
#include "store/cluster/abilities.h"
#include "store/identity/history_id.h"
#include "store/settings/settings.h"

namespace kvorum::cluster {

enum class Role : uint8_t {
  kVoter,
  kLearner,  ///< gets the log, but has no vote
};

/// One member as the cluster knows it.
struct Member {
  MemberId id;
  std::vector<std::string> peer_urls;  ///< sorted
  Role role = Role::kVoter;
  // Empty until the member has started and published itself.
  std::string name;
  std::vector<std::string> client_urls;
  bool is_kvorum = false;  ///< has said so; one of etcd says nothing
  /// As far as known: earlier releases do not keep what they are told of them.
  Abilities abilities;

  bool votes() const { return role == Role::kVoter; }
  bool operator==(const Member&) const = default;
};

/// Whether every member has published this capability. A member that has never run is not counted.
bool AllHave(const std::vector<Member>& members, std::string_view ability);

/// The first 8 bytes, big-endian, of the SHA-1 over the sorted peer URLs, the cluster token, and, for members
/// added at run time, the time as decimal Unix seconds (docs/internals/etcd/apply.md, "Member ids").
MemberId MemberIdOf(std::vector<std::string> peer_urls, std::string_view token, int64_t unix_seconds = 0);
/// The same over the sorted member ids.
ClusterId ClusterIdOf(std::vector<MemberId> members);

/// The member's JSON, as the log's conf-change context and the database have it
/// (docs/internals/etcd/peer-protocol.md, "/members").
std::string ToJson(const Member& member);
absl::StatusOr<Member> MemberFromJson(std::string_view json);

/// What the context of a conf change that adds, promotes or updates a member says: the member, and whether a
/// learner is to become a voter.
struct ChangeContext {
  Member member;
  bool is_promote = false;
  uint64_t request = 0;  ///< who waits for a ConfChangeV2, which has no ID of its own
};
std::string ToJson(const ChangeContext& context);
absl::StatusOr<ChangeContext> ChangeContextFromJson(std::string_view json);
/// An empty one if it has none.
ChangeContext ContextOf(const raft::ConfChangeV2& change);

/// `{"name":…,"clientURLs":[…]}`, as a legacy log entry has a member's attributes; what etcd does not know
/// comes last, and is no part of what the v2 store holds.
std::string AttributesToJson(const Member& member);
/// `{"peerURLs":[…]}` and whether it learns, as the v2 store has it.
std::string RaftAttributesToJson(const Member& member);
/// A member with these attributes alone.
absl::StatusOr<Member> AttributesFromJson(std::string_view json);

/// A member or cluster id as text: lower-case hex without leading zeros.
std::string IdText(uint64_t id);

/// A running downgrade of the cluster: the target version, or empty.
struct Downgrade {
  std::string target_version;
  bool enabled = false;
  bool operator==(const Downgrade&) const = default;
};

/// Who is in a cluster and who was, and the agreed version, at one position of the log.
struct Roster {
  std::vector<Member> members;
  std::set<MemberId> removed;
  std::string version;  ///< empty until it is decided
};

/// The raft configuration as the meta bucket has it (docs/internals/etcd/backend-schema.md, "Meta records").
std::string ToJson(const raft::ConfState& state);
absl::StatusOr<raft::ConfState> ConfStateFromJson(std::string_view json);

/// In the cluster bucket: see settings::Encode.
inline constexpr std::string_view kSettingsKey = "kvorumSettings";
/// In the cluster bucket: "CLUSTER:NUMBER" in hexadecimal, so that a restored cluster does not inherit it.
inline constexpr std::string_view kVotersKey = "kvorumVoters";

/// In the cluster bucket: see identity::Encode.
inline constexpr std::string_view kHistoryKey = "kvorumHistory";

/// How many learners a cluster may have (--max-learners).
inline constexpr size_t kMaxLearners = 1;

/// Who is in the cluster, who was removed, and the agreed version; kept in memory and in the backend's
/// members, members_removed and cluster buckets. Changed by the writer's thread from log entries; read from
/// any thread.
class Cluster {
 public:
  Cluster(MemberId local, ClusterId id, backend::Backend* backend, size_t max_learners = kMaxLearners)
      : local_(local), id_(id), backend_(backend), max_learners_(max_learners) {}

  /// Reads what the backend holds. Errors: DataLoss for a record that cannot be read.
  absl::Status Load();

  // From the log, on the writer's thread. Persisted only with `Persist::kYes`: an entry that the backend has
  // already is replayed in memory alone.
  enum class Persist : uint8_t { kNo, kYes };
  void AddMember(const Member& member, Persist persist);
  enum class Removal : uint8_t {
    kForGood,
    kReplaced,  ///< by the cluster itself: the machine may join again, as a new member
  };
  void RemoveMember(MemberId id, Persist persist, Removal removal = Removal::kForGood);
  enum class Effect : uint8_t { kNone, kAdded, kChanged, kRemoved };
  /// One part of a valid ConfChangeV2. The `context` of that may describe the member.
  Effect Change(const raft::ConfChangeSingle& change, const Member& context, Persist persist);
  void UpdatePeerUrls(MemberId id, std::vector<std::string> peer_urls, Persist persist);
  void Promote(MemberId id, Persist persist);
  void UpdateAttributes(MemberId id, std::string name, std::vector<std::string> client_urls, Persist persist,
                        bool is_kvorum = false);
  /// By the entry at `index` a member was added, or told its abilities: those that it lacks are used no more.
  void Announce(MemberId id, Abilities abilities, uint64_t index);
  /// All members were found to have these when the entry at `found_at` was applied: they are used from now
  /// on, unless a member was announced since.
  void UseAbilities(const Abilities& abilities, uint64_t found_at);
  /// Disables the capability kRaiseByTerm.
  void EndRaise();
  void SetVersion(std::string version, Persist persist);
  void SetSettings(settings::Settings settings);
  void SetHistory(identity::HistoryId history);
  void SetDowngrade(Downgrade downgrade, Persist persist);
  /// Puts what came with a snapshot in the place of members, removed members and, where it says one, version;
  /// where something differs, in the backend too.
  void Restore(const Roster& roster);
  /// What a change would break: the errors of docs/internals/etcd/v3-errors.md, "Internal texts"
  /// ("membership: …"), and InvalidArgument for one that names no member, or describes another one than it
  /// names.
  absl::Status Validate(const raft::ConfChange& change) const;
  /// The same for a change of several, which says no more of them than their ids.
  absl::Status Validate(const raft::ConfChangeV2& change) const;

  // Thread-safe.
  MemberId local() const { return local_; }
  ClusterId id() const { return id_; }
  std::vector<Member> members() const;  ///< by id
  std::optional<Member> Find(MemberId id) const;
  bool IsRemoved(MemberId id) const;
  bool IsReplaced(MemberId id) const;
  settings::Settings settings() const;
  /// settings::kPaused, without a lock.
  bool is_paused() const { return is_paused_.load(); }
  /// Whether the capability kRaiseByTerm is enabled, without a lock.
  bool awaits_raise() const { return awaits_raise_.load(std::memory_order_relaxed); }
  /// Whether this member's data came from an etcd that could not hold the cluster's v2 keys.
  bool lacks_v2_keys() const { return lacks_v2_keys_.load(); }
  /// Without a lock: asked for each request.
  Role local_role() const { return local_role_.load(std::memory_order_acquire); }
  /// "3.7.0"; empty until it is decided.
  std::string version() const;
  /// Rises when `version()` changed; without a lock.
  uint64_t version_changes() const { return version_changes_.load(std::memory_order_acquire); }
  /// Rises when members or version changed; without a lock.
  uint64_t changes() const { return changes_.load(std::memory_order_acquire); }
  Downgrade downgrade() const;
  Abilities abilities_in_use() const;
  /// The last ID in the Raft log. See member::Member::history_id for the ID that a member shows to its peers.
  identity::HistoryId history() const;
  std::set<MemberId> removed() const;
  /// Who votes and who learns by the membership, each list in id order.
  raft::ConfState conf_state() const;

 private:
  void Store(const Member& member);
  void StoreAbilities(AbilityState state);
  absl::Status ValidateContext(const raft::ConfChange& change) const ABSL_SHARED_LOCKS_REQUIRED(mutex_);
  bool UrlTaken(const Member& by, MemberId except) const ABSL_SHARED_LOCKS_REQUIRED(mutex_);

  /// After every change of members_.
  void RefreshLocal() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void NoteVersionChange() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const MemberId local_;
  const ClusterId id_;
  backend::Backend* const backend_;
  const size_t max_learners_;
  // Copies of what the lock guards, for readers that come with every request; written under the lock.
  std::atomic<Role> local_role_{Role::kVoter};
  std::atomic<uint64_t> version_changes_{0};
  std::atomic<uint64_t> changes_{0};
  std::atomic<bool> is_paused_{false};
  std::atomic<bool> awaits_raise_{false};
  std::atomic<bool> lacks_v2_keys_{false};

  mutable absl::Mutex mutex_;
  std::map<MemberId, Member> members_ ABSL_GUARDED_BY(mutex_);
  std::set<MemberId> removed_ ABSL_GUARDED_BY(mutex_);
  std::set<MemberId> replaced_ ABSL_GUARDED_BY(mutex_);  // of those
  std::string version_ ABSL_GUARDED_BY(mutex_);
  Downgrade downgrade_ ABSL_GUARDED_BY(mutex_);
  AbilityState abilities_ ABSL_GUARDED_BY(mutex_);
  settings::Settings settings_ ABSL_GUARDED_BY(mutex_);
  identity::HistoryId history_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::cluster
