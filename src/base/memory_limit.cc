#include "base/memory_limit.h"

#include <unistd.h>

#include <algorithm>
#include <fstream>

#include <fcntl.h>
#include <array>
#include <atomic>
#include <sstream>
#include "absl/strings/numbers.h"
#include "base/clock.h"
#include "base/control_group.h"

namespace kvorum {

namespace {

struct FoundLimit {
  uint64_t bytes = 0;
  bool is_certain = true;
};

FoundLimit FindLimit(const std::string& root) {
  FoundLimit found{static_cast<uint64_t>(sysconf(_SC_PHYS_PAGES)) *
                   static_cast<uint64_t>(sysconf(_SC_PAGESIZE))};
  const std::vector<std::filesystem::path> folders = ControlGroupFolders(root, "memory");
  // Without control groups, the limit is the machine's memory, and stays so.
  found.is_certain = !folders.empty();
  for (const std::filesystem::path& folder : folders) {
    for (const char* name : {"memory.max", "memory.high", "memory.limit_in_bytes"}) {
      if (::access((folder / name).c_str(), R_OK) != 0) continue;
      std::string text;
      std::ifstream(folder / name) >> text;
      if (uint64_t limit = 0; absl::SimpleAtoi(text, &limit)) {
        found.bytes = std::min(found.bytes, limit);
      } else if (text != "max") {
        found.is_certain = false;
      }
    }
  }
  return found;
}

class ProcessGauge final : public MemoryGauge {
 public:
  int64_t limit_bytes() const override { return limit_bytes_.load(std::memory_order_relaxed); }
  bool SetLimit(int64_t bytes) { return limit_bytes_.exchange(bytes) != bytes; }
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
    if (::pread(statm_, text.data(), text.size() - 1, 0) <= 0) return limit_bytes() / 2;
    int64_t mapped_pages = 0;
    int64_t resident_pages = 0;
    int64_t file_pages = 0;
    std::istringstream(text.data()) >> mapped_pages >> resident_pages >> file_pages;
    return (resident_pages - file_pages) * ::sysconf(_SC_PAGESIZE);
  }

  std::atomic<int64_t> limit_bytes_{static_cast<int64_t>(MemoryLimit())};
  // Stays open, because clients may use up the descriptors.
  const int statm_ = ::open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
  mutable std::atomic<int64_t> used_bytes_{0};
  mutable std::atomic<MonotonicTime> stale_at_{};
};

ProcessGauge& TheGauge() {
  static ProcessGauge gauge;
  return gauge;
}

}  // namespace

uint64_t MemoryLimit(const std::string& root) { return FindLimit(root).bytes; }

std::optional<uint64_t> CertainMemoryLimit(const std::string& root) {
  const FoundLimit found = FindLimit(root);
  return found.is_certain ? std::optional(found.bytes) : std::nullopt;
}

const MemoryGauge& ProcessMemory() { return TheGauge(); }

bool RefreshProcessMemoryLimit() {
  const std::optional<uint64_t> limit = CertainMemoryLimit();
  return limit && TheGauge().SetLimit(static_cast<int64_t>(*limit));
}

}  // namespace kvorum
