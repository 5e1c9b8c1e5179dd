#include "base/memory_budget.h"

#include <algorithm>

namespace kvorum {
namespace {

/// Beyond `useful_mebibytes`, more memory only makes queues longer.
uint64_t Share(uint64_t bytes, uint64_t sixteenths, uint64_t useful_mebibytes) {
  return std::min(bytes / 16 * sixteenths, useful_mebibytes << 20);
}

}  // namespace

uint64_t MemoryBudget::client_bytes() const { return bytes() / 16 * 5; }
uint64_t MemoryBudget::connection_bytes() const { return bytes() / 16 * 4; }
uint64_t MemoryBudget::watch_bytes() const { return Share(bytes(), 1, 64); }
uint64_t MemoryBudget::replication_bytes() const { return Share(bytes(), 4, 1024); }
uint64_t MemoryBudget::write_buffer_bytes() const { return Share(bytes(), 2, 128); }

}  // namespace kvorum
