#include "store/quotas/matcher.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/check.h"

namespace kvorum::quotas {
namespace {

/// Smaller for a more specific rule.
auto RankOf(const Rule& rule) {
  const std::string_view pattern = rule.pattern;
  std::string wildcards;  // a digit for each segment
  for (size_t at = 0; at < pattern.size(); ++at) {
    if (at == 0 || pattern[at - 1] == '/') wildcards += pattern[at] == '*' ? '1' : '0';
  }
  return std::tuple(-std::ssize(wildcards), wildcards, -std::ssize(pattern), pattern);
}

}  // namespace

Matcher::Matcher(std::vector<Rule> rules) : rules_(std::move(rules)), nodes_(1) {
  std::ranges::sort(rules_, {}, &RankOf);
  for (size_t i = 0; i < rules_.size(); ++i) {
    KVORUM_CHECK(settings::CheckPattern(rules_[i].pattern).ok());
    uint32_t node = 0;
    for (const char label : rules_[i].pattern) node = AddChild(node, label);
    KVORUM_CHECK(nodes_[node].rule < 0, "two rules have the same pattern");
    nodes_[node].rule = static_cast<int32_t>(i);
  }
  MergeChains();
}

void Matcher::MergeChains() {
  for (Node& node : nodes_) {
    std::string run;
    // Children come after their parents, and so have no run yet.
    while (node.rule < 0 && node.wildcard == 0 && node.children.size() == 1) {
      run += node.labels;
      node = std::exchange(nodes_[node.children.front()], {});
    }
    node.run = std::move(run);
  }
}

uint32_t Matcher::AddChild(uint32_t parent, char label) {
  Node& node = nodes_[parent];
  if (label != '*' && !node.labels.contains(label)) {
    node.labels += label;
    node.children.push_back(0);
  }
  uint32_t& child = label == '*' ? node.wildcard : node.children[node.labels.find(label)];
  if (child != 0) return child;
  child = static_cast<uint32_t>(nodes_.size());
  nodes_.emplace_back();
  return static_cast<uint32_t>(nodes_.size() - 1);
}

Match Matcher::Find(std::string_view key) const {
  Match best;
  Search(0, key, 0, best);
  return best;
}

void Matcher::Search(uint32_t node, std::string_view key, size_t at, Match& best) const {
  for (;; ++at) {
    const Node& here = nodes_[node];
    if (!here.run.empty() && !key.substr(at).starts_with(here.run)) return;
    at += here.run.size();
    if (here.rule >= 0 && (best.rule == nullptr || &rules_[here.rule] < best.rule))
      best = {.rule = &rules_[here.rule], .prefix = key.substr(0, at)};
    if (at == key.size()) return;
    if (here.wildcard != 0) {
      if (const size_t slash = key.find('/', at); slash != std::string_view::npos)
        Search(here.wildcard, key, slash, best);
    }
    const size_t edge = here.labels.find(key[at]);
    if (edge == std::string::npos) return;
    node = here.children[edge];
  }
}

}  // namespace kvorum::quotas
