#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace kvorum::identity {

/// Tells apart histories that have the same cluster and member IDs. A cluster gets a random ID at bootstrap,
/// and a new one with each restore or forced start. There are four states:
///
///   empty      etcd, older releases, and members that have not caught up with their cluster yet
///   new        an initial member of a cluster that began without data, until a `value` is committed
///   pending    restored from `source`, but no leader has committed a `value` yet
///   committed  has a `value`
struct HistoryId {
  uint64_t value = 0;
  uint64_t parent = 0;   ///< the history that was restored or forced; 0 if that history had no ID
  std::string source{};  ///< the restored point in words; empty unless the history began with a restore
  bool is_new = false;

  bool is_committed() const { return value != 0; }
  bool is_pending() const { return value == 0 && !source.empty(); }
  bool empty() const { return value == 0 && source.empty() && !is_new; }
  bool is_forced() const { return parent != 0 && source.empty(); }
  bool operator==(const HistoryId&) const = default;
};

/// The source of a restore by etcd's tools, if the restored point is unknown.
inline constexpr std::string_view kUnnamedSource = "a snapshot";

/// Whether members with these IDs may belong to one cluster. An empty ID matches every other, and a new ID
/// matches all that did not begin with a restore.
bool Match(const HistoryId& a, const HistoryId& b);

/// The ID of a member that has caught up with a Raft log whose last ID is `replicated`.
/// A member that is still catching up must keep its ID, because the log may begin in a parent history.
HistoryId Adopt(const HistoryId& own, const HistoryId& replicated);

/// What a data directory says about its history.
struct StoredHistory {
  HistoryId recorded{};    ///< in the identity file
  HistoryId replicated{};  ///< in the database
  std::string origin{};    ///< the restored point, if the directory was created by Kvorum's restore
  /// The database lists members, but no leader was ever elected, or none of the members has served.
  bool is_unused = false;
  bool has_served = false;  ///< this member, according to the database
  /// Describes the keys that the database has although no leader was ever elected; empty if there are none.
  std::string restored_point{};
};
HistoryId HistoryAtStart(const StoredHistory& stored);

/// "VALUE/PARENT/SOURCE", with hexadecimal numbers. Used in files, headers, messages and the Raft log.
std::string Encode(const HistoryId& id);
/// Nothing if `text` is malformed.
std::optional<HistoryId> ParseHistoryId(std::string_view text);
/// For people, for example "history 5f1c (forced from 9b20)".
std::string Describe(const HistoryId& id);

}  // namespace kvorum::identity
