#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "api/client/rollback.h"
#include "store/undo/kubernetes_keys.h"
#include "store/undo/kubernetes_object.h"

namespace kvorum::ctl {

/// What a rollback owes each Kubernetes object that it writes, below any --etcd-prefix
/// (docs/reference/kvorumctl.md, "Kubernetes").
class KubernetesRules {
 public:
  /// The cluster as it is now.
  class Store {
   public:
    virtual ~Store() = default;
    /// `revision` is 0 for the present. Errors: OutOfRange if that revision is compacted.
    virtual absl::StatusOr<std::optional<KeyValue>> Get(const std::string& key, int64_t revision) = 0;
    /// Ends when `visit` returns false.
    virtual absl::Status Scan(
        const std::string& prefix, bool keys_only,
        absl::FunctionRef<bool(const std::string& key, const std::string& value)> visit) = 0;
    /// The revision of the key's last change, or the oldest readable revision if that change is compacted.
    virtual absl::StatusOr<int64_t> LastChange(const std::string& key) = 0;
  };
  enum class Note : uint8_t { kLeftOut, kUnchecked, kRefused };
  using OnNote = std::function<void(Note note, const std::string& key, std::string_view text)>;

  /// Borrows `store`.
  KubernetesRules(Store* store, OnNote on_note) : store_(*store), on_note_(std::move(on_note)) {}

  static bool Covers(const client::KeyVersions& versions);

  /// Chooses the version of each object, notes what the cluster cannot keep or read, and puts owners first.
  absl::Status Arrange(std::vector<client::KeyVersions>& keys);
  /// The keys of the objects that Arrange has kept, and that are gone now or being deleted.
  absl::StatusOr<std::vector<std::string>> FindDeletedAgain();

 private:
  struct Object {
    undo::KubernetesKeys layout;
    std::optional<undo::KubernetesObject> fields;  ///< empty if the object is encrypted
    std::string encryption_key{};
  };

  absl::Status TakeLastIntactVersion(KeyValue& pair);
  absl::Status LeaveOutTakenServices();
  absl::Status CheckEncryptionKeys();
  absl::Status CheckDefinitions(const std::vector<client::KeyVersions>& keys);
  absl::Status CheckOwners();
  absl::Status CheckOwnerChains();

  Store& store_;
  const OnNote on_note_;
  std::map<std::string, Object> objects_;  ///< by key
};

}  // namespace kvorum::ctl
