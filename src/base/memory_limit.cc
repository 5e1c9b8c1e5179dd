#include "base/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>

#include "base/control_group.h"

namespace kvorum {

uint64_t MemoryLimit(const std::string& root) {
  auto lowest = static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
  for (const std::filesystem::path& folder : ControlGroupFolders(root, "memory")) {
    for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
      // A group without a limit says "max".
      if (uint64_t limit = 0; std::ifstream(folder / name) >> limit) lowest = std::min(lowest, limit);
    }
  }
  return lowest;
}

}  // namespace kvorum
