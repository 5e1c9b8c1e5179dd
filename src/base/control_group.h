#pragma once

#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

namespace kvorum {

/// The folders whose limits apply to this process: those of its control groups and of all groups above them,
/// in version 2 and in version 1's hierarchy of `controller`. Some may not exist, because a container sees
/// its own group at the top. `root` stands before /proc and /sys.
std::vector<std::filesystem::path> ControlGroupFolders(const std::string& root, std::string_view controller);

}  // namespace kvorum
