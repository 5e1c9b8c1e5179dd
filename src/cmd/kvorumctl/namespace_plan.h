#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "api/client/rollback.h"
#include "cmd/kvorumctl/key_selection.h"
#include "cmd/kvorumctl/kubernetes_keys.h"

namespace kvorum::ctl {

/// Decides which objects of a deleted Kubernetes namespace return, and in which order.
class NamespacePlan {
 public:
  struct Options {
    KubernetesKeys layout;
    std::string name;
    /// Borrowed. Keys that its patterns cover are rolled back even if they would stay out by default.
    const KeySelection* selection = nullptr;
    std::function<void(const std::string& key, std::string_view reason)> on_left_out;
    /// For a key that returns, although something about it cannot be checked.
    std::function<void(const std::string& key, std::string_view doubt)> on_unchecked;
  };
  explicit NamespacePlan(Options options) : options_(std::move(options)) {}

  /// Call before Arrange for each Service that exists now. `is_new`: the Service has changed since the target
  /// of the rollback.
  void AddCurrentService(const std::string& key, std::string_view value, bool is_new);
  /// Likewise for each CustomResourceDefinition.
  void AddCurrentDefinition(std::string name) { definitions_.insert(std::move(name)); }
  /// A client::RollbackScope::arrange. Errors: FailedPrecondition unless the namespace was intact at the
  /// target, and is now either fully gone or partly restored.
  absl::Status Arrange(std::vector<client::KeyVersions>& keys) const;

 private:
  absl::Status CheckNamespace(const std::vector<client::KeyVersions>& keys) const;
  /// Empty if the key returns.
  std::string ReasonToLeaveOut(const client::KeyVersions& versions) const;
  /// Empty if there is no doubt.
  std::string_view DoubtAbout(const KeyValue& object) const;
  bool IsService(const std::string& key) const {
    return options_.layout.ResourceOf(key) == "services/specs/";
  }

  const Options options_;
  std::map<std::string, std::string> claims_;  ///< the key of the Service that has each claim
  std::set<std::string> definitions_;
  bool has_new_services_ = false;
  bool has_new_unreadable_services_ = false;
};

}  // namespace kvorum::ctl
