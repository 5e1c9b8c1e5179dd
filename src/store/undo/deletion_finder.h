#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "store/undo/change.h"
#include "store/undo/kubernetes_keys.h"

namespace kvorum::undo {

/// Deleted keys that probably belong to one action, or a deleted Kubernetes namespace.
struct Deletion {
  std::string prefix;  ///< of all its keys; the key itself if there is only one
  std::string kubernetes_namespace{};
  bool is_unfinished = false;  ///< the namespace still exists
  int64_t keys = 0;
  int64_t first_revision = 0;
  int64_t last_revision = 0;
  int64_t first_unix_seconds = 0;
  int64_t last_unix_seconds = 0;
  std::string user{};
};

/// Finds the deletions that somebody may want to undo, in bounded memory (docs/reference/kvorumctl.md,
/// "Deletions").
class DeletionFinder {
 public:
  /// The changes of keys with this prefix need their values.
  static std::string ValuePrefix() { return KubernetesKeys().KeyOfNamespace(""); }

  /// All keys have `prefix`.
  explicit DeletionFinder(std::string prefix) : prefix_(std::move(prefix)) {}

  /// Call in the order of revisions, with Detail::kLease. A change that is not `is_listed` is only context.
  void Add(const Change& change, bool is_listed);

  struct Found {
    std::vector<Deletion> deletions;  ///< namespaces first, and each kind by size
    int64_t left_out = 0;
  };
  /// Returns each large deletion, up to a limit, and a few small ones. Call this once.
  Found Finish();

 private:
  struct Run : Deletion {
    /// The run began because a key was younger than an open run: the folder is refilled, as a queue is.
    bool is_refill = false;
  };
  /// The open runs of one user in one folder.
  struct Track {
    Run largest{};
    Run latest{};
  };
  /// From the first to the last revision of a folder's refills.
  using Span = std::pair<int64_t, int64_t>;
  struct Namespace : Deletion {
    bool is_certain = true;  ///< false if an encrypted namespace was perhaps only updated
  };

  void FollowNamespace(const std::string& name, const Change& change);
  void Absorb(Deletion& run, const Deletion& more) const;
  void EndRevision();
  void Close(Run& run);
  void CloseTracks();
  bool HasRefill(const std::string& folder, int64_t first_revision, int64_t last_revision) const;
  void MergeIn(const std::string& folder, std::vector<Run> runs);

  const std::string prefix_;
  const KubernetesKeys layout_;
  Run revision_{};               ///< the deletions of the current revision
  int64_t newest_creation_ = 0;  ///< of those keys
  /// By folder, user, and whether a revision has several keys.
  std::map<std::tuple<std::string, std::string, bool>, Track> tracks_;
  std::map<std::string, std::vector<Span>> refills_;
  std::vector<Run> runs_;
  int64_t dropped_ = 0;
  /// The namespaces whose deletion has or may have begun, by name.
  std::map<std::string, Namespace, std::less<>> namespaces_;
};

}  // namespace kvorum::undo
