#include "base/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>

#include <fcntl.h>
#include <array>
#include <atomic>
#include <sstream>
#include "base/clock.h"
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

namespace {

class ProcessGauge final : public MemoryGauge {
 public:
  int64_t limit_bytes() const override { return limit_bytes_; }
  int64_t used_bytes() const override {
    if (const MonotonicTime now = SystemClock().Now(); now >= stale_at_.load()) {
      used_bytes_ = Measure();
      stale_at_ = now + std::chrono::milliseconds(1);
    }
    return used_bytes_;
  }

 private:
  int64_t Measure() const {
    std::array<char, 160> text{};
    if (::pread(statm_, text.data(), text.size() - 1, 0) <= 0) return limit_bytes_ / 2;
    int64_t mapped_pages = 0;
    int64_t resident_pages = 0;
    int64_t file_pages = 0;
    std::istringstream(text.data()) >> mapped_pages >> resident_pages >> file_pages;
    return (resident_pages - file_pages) * ::sysconf(_SC_PAGESIZE);
  }

  const int64_t limit_bytes_ = static_cast<int64_t>(MemoryLimit());
  // Stays open, because clients may use up the descriptors.
  const int statm_ = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  mutable std::atomic<int64_t> used_bytes_{0};
  mutable std::atomic<MonotonicTime> stale_at_{};
};

}  // namespace

const MemoryGauge& ProcessMemory() {
  static const ProcessGauge gauge;
  return gauge;
}

}  // namespace kvorum
