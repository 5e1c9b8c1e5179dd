#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "kvorum/client.h"
#include "store/undo/kubernetes_keys.h"

namespace kvorum::ctl {

using undo::KubernetesKeys;

/// The keys that a rollback covers: the union of prefixes, patterns and a Kubernetes namespace, without the
/// excluded patterns. Patterns have the syntax of prefix quotas.
class KeySelection {
 public:
  /// A `*` in `prefix` is an ordinary character.
  void AddPrefix(const std::string& prefix) { included_.push_back({.text = prefix, .literals = {prefix}}); }
  /// Errors, also of Exclude: those of settings::CheckPattern.
  absl::Status AddPattern(const std::string& pattern);
  absl::Status Exclude(const std::string& pattern);
  void SetNamespace(const KubernetesKeys& layout, const std::string& name);

  /// Disjoint ranges that contain all selected keys.
  std::vector<KeyRange> Ranges() const;
  /// A client::Seek. Remembers which patterns have matched.
  std::optional<std::string> Seek(const std::string& key);
  /// Whether a prefix or a pattern covers the key, and not only the namespace.
  bool HasPatternFor(const std::string& key) const;
  /// The prefixes and patterns, and the exclusions, that have matched no key in Seek.
  std::vector<std::string> Unmatched() const { return UnmatchedOf(included_); }
  std::vector<std::string> UnmatchedExclusions() const { return UnmatchedOf(excluded_); }

 private:
  struct Pattern {
    std::string text;
    std::vector<std::string> literals;  ///< with one whole segment between each two
    bool has_matched = false;
  };
  struct Fit {
    std::optional<size_t> matched_bytes{};  ///< the part of the key that the pattern stands for
    std::optional<std::string> next{};      ///< as from Seek
  };

  static absl::Status Add(const std::string& pattern, std::vector<Pattern>& patterns);
  static Fit FitOf(const Pattern& pattern, const std::string& key);
  static std::vector<std::string> UnmatchedOf(const std::vector<Pattern>& patterns);

  std::vector<Pattern> included_;
  std::vector<Pattern> excluded_;
  KubernetesKeys layout_;
  std::string namespace_;  ///< empty: none
};

}  // namespace kvorum::ctl
