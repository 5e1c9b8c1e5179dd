#pragma once

#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "api/client/rollback.h"
#include "cmd/kvorumctl/key_selection.h"
#include "store/undo/kubernetes_keys.h"

namespace kvorum::ctl {

/// Decides which objects of a deleted Kubernetes namespace return.
class NamespacePlan {
 public:
  struct Options {
    KubernetesKeys layout;
    std::string name;
    /// Borrowed. Keys that its patterns cover are rolled back even if they would stay out by default.
    const KeySelection* selection = nullptr;
    std::function<void(const std::string& key, std::string_view reason)> on_left_out;
  };
  explicit NamespacePlan(Options options) : options_(std::move(options)) {}

  /// Gets all selected keys, and keeps those to write. Errors: FailedPrecondition unless the namespace was
  /// intact at the target, and is now either fully gone or partly restored.
  absl::Status Arrange(std::vector<client::KeyVersions>& keys) const;

 private:
  absl::Status CheckNamespace(const std::vector<client::KeyVersions>& keys) const;
  /// Empty if the key returns. `selecting`: the names of the Services with a selector.
  std::string_view ReasonToLeaveOut(const client::KeyVersions& versions,
                                    const std::set<std::string>& selecting) const;

  const Options options_;
};

}  // namespace kvorum::ctl
