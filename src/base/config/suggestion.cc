#include "base/config/suggestion.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/config/go_text.h"
#include "base/edit_distance.h"
#include "base/utf8.h"
#include "fmt/format.h"

namespace kvorum::config {
namespace {

/// No setting has a longer name.
constexpr size_t kMaxNameBytes = 80;
constexpr std::string_view kEndOfName = ":= ";

/// `name` as a flag would be written, without the leading dashes.
std::string Normalized(std::string_view name) {
  std::string flag = absl::AsciiStrToLower(
      std::string(name.substr(0, std::min(name.find_first_of(kEndOfName), kMaxNameBytes))));
  std::ranges::replace(flag, '_', '-');
  flag.erase(0, flag.find_first_not_of('-'));
  if (flag.starts_with("etcd-")) flag.erase(0, std::string_view("etcd-").size());
  return flag;
}

/// Finds the candidate that is spelled most like a name. The first of equals wins.
class NearestName {
 public:
  explicit NearestName(std::string_view name)
      : name_(Normalized(name)), limit_(std::clamp<size_t>(name_.size() / 4, 1, 3) + 1) {}

  void Consider(std::string_view candidate, std::string_view result) {
    size_t distance = EditDistance(name_, candidate);
    // Two swapped letters are one mistake.
    if (distance == 2 && std::ranges::is_permutation(name_, candidate)) distance = 1;
    if (distance >= limit_) return;
    limit_ = distance;
    best_ = result;
  }
  const std::string& best() const { return best_; }

 private:
  const std::string name_;
  size_t limit_;  // a better candidate has a smaller distance
  std::string best_;
};

std::vector<const Flag*> CurrentFlags() {
  std::vector<const Flag*> flags;
  for (const FlagSection& section : FlagSections()) {
    if (section.title.empty()) continue;  // names of older releases
    for (const Flag& flag : section.flags) flags.push_back(&flag);
  }
  return flags;
}

}  // namespace

const Flag* FlagNamed(std::string_view name) { return FindFlag(Normalized(name)); }

std::string SimilarKey(std::string_view section, std::string_view key) {
  static const auto* const flags = new std::vector<const Flag*>(CurrentFlags());
  NearestName nearest(key);
  // The keys and sections beside `key` come first, because the two TLS sections have the same keys.
  for (const Flag* flag : *flags) {
    const std::string_view known = flag->file_key;
    if (known.empty() || !known.starts_with(section)) continue;
    const std::string_view sibling = known.substr(0, known.find('.', section.size()));
    nearest.Consider(sibling.substr(section.size()), sibling);
  }
  for (const Flag* flag : *flags) {
    if (!flag->file_key.empty()) nearest.Consider(flag->name, flag->file_key);
  }
  for (const Flag* flag : *flags) {
    const std::string_view known = flag->file_key;
    if (!known.contains('.')) continue;
    nearest.Consider(known, known);
    nearest.Consider(known.substr(known.rfind('.') + 1), known);
    const std::string_view top = known.substr(0, known.find('.'));
    nearest.Consider(top, top);
  }
  return nearest.best();
}

std::string SimilarVariable(std::string_view variable) {
  NearestName nearest(variable);
  nearest.Consider("config-file", "ETCD_CONFIG_FILE");
  for (const Flag* flag : CurrentFlags()) nearest.Consider(flag->name, flag->EnvironmentName());
  return nearest.best();
}

std::string ShownName(std::string_view name) {
  const size_t separator = name.find_first_of(kEndOfName);
  const size_t end =
      std::min(separator == std::string_view::npos ? name.size() : separator + 1, kMaxNameBytes);
  return Quoted(ToUtf8(name.substr(0, end)) + (end < name.size() ? "..." : ""));
}

}  // namespace kvorum::config
