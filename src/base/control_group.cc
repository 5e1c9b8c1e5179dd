#include "base/control_group.h"

#include <algorithm>
#include <fstream>

#include "absl/strings/str_split.h"

namespace kvorum {

std::vector<std::filesystem::path> ControlGroupFolders(const std::string& root, std::string_view controller) {
  std::vector<std::filesystem::path> folders;
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    // A number, the controllers (none in version 2), and the group.
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3) continue;
    std::filesystem::path mount = root + "/sys/fs/cgroup";
    if (!fields[1].empty()) {
      const std::vector<std::string> names = absl::StrSplit(fields[1], ',');
      if (!std::ranges::contains(names, controller)) continue;
      mount /= controller;
    }
    for (std::filesystem::path group = fields[2];; group = group.parent_path()) {
      folders.push_back(mount / group.relative_path());
      if (!group.has_relative_path()) break;
    }
  }
  return folders;
}

}  // namespace kvorum
