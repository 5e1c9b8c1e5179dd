#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "cmd/kvorumctl/kubernetes_keys.h"
#include "operations/archive/reader/change_window.h"

namespace kvorum::ctl {

/// Groups changes by prefix in bounded memory, and finds the deletions that somebody may want to undo.
class ChangeSummary {
 public:
  /// All keys have `prefix`. A group has one more segment, and is never all of Kubernetes' keys.
  explicit ChangeSummary(std::string prefix) : prefix_(std::move(prefix)) {}

  /// The changes of keys with this prefix need their values.
  static std::string ValuePrefix() { return KubernetesKeys().KeyOfNamespace(""); }

  /// Call in the order of revisions. A change that is not `is_listed` only serves as context.
  void Add(const archive::Change& change, bool is_listed);

  struct Group {
    std::string prefix;  ///< the longest that all of its keys have, and that ends a segment
    int64_t created = 0;
    int64_t changed = 0;
    int64_t deleted = 0;
  };
  /// The most deletions first, and then the most changes.
  std::vector<Group> Groups() const;

  /// A run of deletions by one user without a pause, or the deletion of a Kubernetes namespace.
  struct Deletion {
    std::string prefix;  ///< of all its keys; the key itself if there is only one
    std::string kubernetes_namespace{};
    bool is_unfinished = false;  ///< the namespace still exists
    bool is_certain = true;      ///< false if an encrypted namespace was perhaps only updated
    int64_t keys = 0;
    int64_t first_revision = 0;
    int64_t first_unix_seconds = 0;
    int64_t last_unix_seconds = 0;
    std::string user{};

    /// The command that previews the undo. Empty if no command line can contain the prefix.
    std::string UndoCommand() const;
  };
  /// Namespaces first, and then the largest deletion of each group; each kind by size.
  std::vector<Deletion> Deletions() const;

 private:
  struct Tally {
    Group group;
    Deletion last_revision{};  ///< the part of `current` in its last revision
    Deletion current{};
    Deletion largest{};
  };

  Tally& TallyOf(const std::string& key);
  std::string SharedPrefix(const std::string& a, const std::string& b) const;
  void FollowNamespace(const std::string& name, const archive::Change& change);
  void Extend(Deletion& run, const archive::Change& change) const;
  void AddDeletion(Tally& tally, const archive::Change& change);

  const std::string prefix_;
  const KubernetesKeys layout_;
  std::map<std::string, Tally, std::less<>> tallies_;
  /// The namespaces whose deletion has or may have begun, by name.
  std::map<std::string, Deletion, std::less<>> namespaces_;
  std::map<size_t, int64_t> creations_;  ///< the revisions of recent creations, by the hash of the key
};

}  // namespace kvorum::ctl
