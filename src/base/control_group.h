#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum {

/// Returns the directories of the process's control groups and all their ancestors, in version 2 and in
/// version 1's hierarchy of `controller`. Some may not exist, because a container's own group appears as the
/// root. `root` is prepended to /proc and /sys.
std::vector<std::filesystem::path> ControlGroupFolders(const std::string& root, std::string_view controller);

}  // namespace kvorum
