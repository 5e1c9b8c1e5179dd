#include "base/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <limits>
#include <vector>

#include "absl/strings/str_split.h"

namespace kvorum {
namespace {

/// The lowest number in the files called `name`, of a group and those above it. A container may see only the
/// top of its group's path. A group without a limit says "max".
uint64_t LowestLimit(const std::string& mount, std::filesystem::path group, const char* name) {
  uint64_t lowest = std::numeric_limits<uint64_t>::max();
  for (;; group = group.parent_path()) {
    uint64_t limit = 0;
    if (std::ifstream(mount / group.relative_path() / name) >> limit) lowest = std::min(lowest, limit);
    if (!group.has_relative_path()) return lowest;
  }
}

}  // namespace

uint64_t MemoryLimit(const std::string& root) {
  auto limit = static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  const std::string mount = root + "/sys/fs/cgroup";
  std::ifstream groups(root + "/proc/self/cgroup");
  for (std::string line; std::getline(groups, line);) {
    // A number, the controllers (none in version 2), and the group.
    const std::vector<std::string> fields = absl::StrSplit(line, absl::MaxSplits(':', 2));
    if (fields.size() != 3) continue;
    if (fields[1].empty()) {
      limit = std::min(
          {limit, LowestLimit(mount, fields[2], "memory.max"), LowestLimit(mount, fields[2], "memory.high")});
    } else if (fields[1] == "memory") {
      limit = std::min(limit, LowestLimit(mount + "/memory", fields[2], "memory.limit_in_bytes"));
    }
  }
  return limit;
}

}  // namespace kvorum
