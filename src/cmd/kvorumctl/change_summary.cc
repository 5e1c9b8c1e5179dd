#include "cmd/kvorumctl/change_summary.h"

#include <algorithm>
#include <ranges>

#include "base/shell_word.h"
#include "fmt/format.h"

namespace kvorum::ctl {

void ChangeSummary::Add(const undo::Change& change) {
  constexpr size_t kMaxGroups = 20'000;  // further keys count for the prefix of the whole list
  constexpr std::string_view kRoot = undo::KubernetesKeys::kDefaultRoot;
  const std::string& key = change.key;
  // A slash right after the prefix ends no segment.
  const size_t slash = key.find('/', std::max(prefix_.size() + 1, key.starts_with(kRoot) ? kRoot.size() : 0));
  std::string_view name =
      std::string_view(key).substr(0, slash == std::string::npos ? prefix_.size() : slash + 1);
  if (groups_.size() >= kMaxGroups && !groups_.contains(name)) name = prefix_;
  auto found = groups_.find(name);
  if (found == groups_.end()) found = groups_.emplace(name, Group{.prefix = key}).first;
  Group& group = found->second;
  group.prefix.erase(std::ranges::mismatch(group.prefix, key).in1, group.prefix.end());
  group.prefix.resize(std::max(group.prefix.rfind('/') + 1, prefix_.size()));
  ++(change.is_deletion ? group.deleted : change.is_creation ? group.created : group.changed);
}

std::vector<ChangeSummary::Group> ChangeSummary::Groups() const {
  auto groups = groups_ | std::views::values | std::ranges::to<std::vector>();
  std::ranges::stable_sort(groups, std::greater(), [](const Group& group) {
    return std::pair(group.deleted, group.created + group.changed);
  });
  return groups;
}

std::string UndoCommand(const undo::Deletion& deletion) {
  // A shell would cut the argument there, and so widen the prefix.
  if (deletion.prefix.contains('\0')) return "";
  if (!deletion.kubernetes_namespace.empty()) {
    return fmt::format("kvorumctl rollback --kubernetes-namespace {} --to {}",
                       ShellWord(deletion.kubernetes_namespace), deletion.first_revision - 1);
  }
  std::string flags = fmt::format("--deleted {}", deletion.first_revision);
  if (deletion.last_revision != deletion.first_revision) flags += fmt::format("-{}", deletion.last_revision);
  return deletion.prefix.starts_with('-')
             ? fmt::format("kvorumctl rollback {} -- {}", flags, ShellWord(deletion.prefix))
             : fmt::format("kvorumctl rollback {} {}", ShellWord(deletion.prefix), flags);
}

}  // namespace kvorum::ctl
