#include "store/backend/cache_bypass.h"

#include <fcntl.h>
#include <unistd.h>

namespace kvorum::backend {
namespace {

constexpr uint64_t kBytesPerSlot = 8 << 10;
/// The low bits of a slot count the misses; the high bits identify the period.
constexpr unsigned kCountBits = 2;
constexpr unsigned kCountMask = (1U << kCountBits) - 1;
static_assert(CacheBypass::kMissesToEnter - 1 <= kCountMask);

}  // namespace

std::unique_ptr<CacheBypass> CacheBypass::Open(const std::string& path, uint64_t max_file_bytes,
                                               uint64_t memory_bytes) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_DIRECT | O_CLOEXEC);
  if (fd < 0) return nullptr;
  std::unique_ptr<CacheBypass> bypass(new CacheBypass(fd, memory_bytes));
  // Only calloc returns zeroed memory without touching the pages.
  bypass->misses_.reset(static_cast<uint8_t*>(std::calloc(max_file_bytes / kBytesPerSlot + 1, 1)));
  if (bypass->misses_ == nullptr) return nullptr;
  return bypass;
}

CacheBypass::~CacheBypass() { ::close(fd_); }

bool CacheBypass::Miss(uint64_t offset, size_t bytes) {
  const uint64_t period = missed_bytes_.fetch_add(bytes, std::memory_order_relaxed) / (2 * memory_bytes_ + 1);
  const auto stamp = static_cast<uint8_t>(period << kCountBits);
  // A race may lose a count, which is harmless.
  const std::atomic_ref<uint8_t> slot(misses_.get()[offset / kBytesPerSlot]);
  const uint8_t before = slot.load(std::memory_order_relaxed);
  const unsigned misses = (before & ~kCountMask) == stamp ? (before & kCountMask) + 1 : 1;
  slot.store(static_cast<uint8_t>(stamp | misses % kMissesToEnter), std::memory_order_relaxed);
  return misses < kMissesToEnter;
}

}  // namespace kvorum::backend
