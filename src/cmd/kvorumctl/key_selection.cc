#include "cmd/kvorumctl/key_selection.h"

#include <algorithm>

#include "absl/strings/str_split.h"
#include "base/prefix.h"
#include "base/status.h"
#include "store/settings/quota_rules.h"

namespace kvorum::ctl {
namespace {

/// The first key after all keys with the prefix; null if there is none.
std::optional<std::string> KeyAfterPrefix(const std::string& prefix) {
  const std::string end = PrefixEnd(prefix);
  return end > prefix && !prefix.empty() ? std::optional(end) : std::nullopt;
}

}  // namespace

absl::Status KeySelection::Add(const std::string& pattern, std::vector<Pattern>& patterns) {
  if (pattern.empty()) return absl::InvalidArgumentError("the pattern is empty");
  KVORUM_RETURN_IF_ERROR(settings::CheckPattern(pattern));
  patterns.push_back({.text = pattern, .literals = absl::StrSplit(pattern, "*/")});
  return absl::OkStatus();
}

absl::Status KeySelection::AddPattern(const std::string& pattern) { return Add(pattern, included_); }

absl::Status KeySelection::Exclude(const std::string& pattern) { return Add(pattern, excluded_); }

void KeySelection::SetNamespace(const KubernetesKeys& layout, const std::string& name) {
  layout_ = layout;
  namespace_ = name;
}

std::vector<KeyRange> KeySelection::Ranges() const {
  std::vector<std::string> heads;
  heads.reserve(included_.size() + 1);
  for (const Pattern& pattern : included_) heads.push_back(pattern.literals.front());
  if (!namespace_.empty()) heads.push_back(layout_.root());
  std::ranges::sort(heads);
  std::vector<KeyRange> ranges;
  const std::string* covered = nullptr;
  for (const std::string& head : heads) {
    if (covered != nullptr && head.starts_with(*covered)) continue;
    covered = &head;
    ranges.push_back(KeyRange::Prefix(head));
  }
  return ranges;
}

KeySelection::Fit KeySelection::FitOf(const Pattern& pattern, const std::string& key) {
  size_t at = 0;
  for (const std::string& literal : pattern.literals) {
    if (&literal != pattern.literals.data()) {
      const size_t slash = key.find('/', at);
      if (slash == std::string::npos) return {.next = key + '\0'};
      at = slash + 1;
    }
    const int order = key.compare(at, literal.size(), literal);
    if (order < 0) return {.next = key.substr(0, at) + literal};
    if (order > 0) return {.next = KeyAfterPrefix(key.substr(0, at))};
    at += literal.size();
  }
  return {.matched_bytes = at, .next = key};
}

std::optional<std::string> KeySelection::Seek(const std::string& key) {
  std::optional<std::string> next = namespace_.empty() ? std::nullopt : layout_.Seek(namespace_, key);
  for (Pattern& pattern : included_) {
    Fit fit = FitOf(pattern, key);
    if (fit.matched_bytes) pattern.has_matched = true;
    if (fit.next && (!next || fit.next < next)) next = std::move(fit.next);
  }
  if (next != key) return next;
  for (Pattern& pattern : excluded_) {
    if (const std::optional<size_t> matched = FitOf(pattern, key).matched_bytes) {
      pattern.has_matched = true;
      next = KeyAfterPrefix(key.substr(0, *matched));
    }
  }
  return next;
}

bool KeySelection::HasPatternFor(const std::string& key) const {
  return std::ranges::any_of(
      included_, [&key](const Pattern& pattern) { return FitOf(pattern, key).matched_bytes.has_value(); });
}

std::vector<std::string> KeySelection::UnmatchedOf(const std::vector<Pattern>& patterns) {
  std::vector<std::string> texts;
  for (const Pattern& pattern : patterns) {
    if (!pattern.has_matched) texts.push_back(pattern.text);
  }
  return texts;
}

}  // namespace kvorum::ctl
