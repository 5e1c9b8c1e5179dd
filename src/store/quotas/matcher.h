#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "store/settings/quota_rules.h"

namespace kvorum::quotas {

using Rule = settings::QuotaRule;

/// The rule that decides about a key.
struct Match {
  const Rule* rule = nullptr;  ///< null if no rule covers the key
  std::string_view prefix{};   ///< the part of the key that the pattern stands for
};

/// Finds the most specific rule for a key: the pattern with the most segments, then the one whose first `*`
/// comes later, and then the longer one. The time does not depend on rules that the key does not resemble.
/// Immutable.
class Matcher {
 public:
  /// REQUIRES: the patterns are distinct, and pass settings::CheckPattern
  explicit Matcher(std::vector<Rule> rules);

  /// The result points into this object and into `key`.
  Match Find(std::string_view key) const;
  /// The most specific first.
  std::span<const Rule> rules() const { return rules_; }

 private:
  /// A trie of the patterns' bytes. Node 0 is the root, so 0 can mean "no child".
  struct Node {
    std::string run{};     ///< the bytes that must come before the other fields apply
    std::string labels{};  ///< one byte for each of `children`
    std::vector<uint32_t> children{};
    uint32_t wildcard = 0;  ///< the child for a `*`
    int32_t rule = -1;      ///< the index of the rule that ends here
  };

  uint32_t AddChild(uint32_t parent, char label);
  /// Replaces each chain of nodes that offers no choice with one node.
  void MergeChains();
  /// Improves `best` with the rules below `node`, whose run begins after the first `at` bytes of `key`.
  void Search(uint32_t node, std::string_view key, size_t at, Match& best) const;

  std::vector<Rule> rules_;
  std::vector<Node> nodes_;
};

}  // namespace kvorum::quotas
