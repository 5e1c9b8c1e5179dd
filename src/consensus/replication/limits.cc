#include "consensus/replication/limits.h"

#include <algorithm>

namespace kvorum::replication {
namespace {

constexpr uint64_t kMiB = uint64_t{1} << 20;

}  // namespace

// Larger caps gain no throughput. wal::MaxLogBytes relies on the backlog's cap.
Limits::Limits(const MemoryBudget& budget)
    : backlog_bytes(std::min(budget.replication_bytes() / 4, 64 * kMiB)),
      in_flight_bytes(backlog_bytes / 2),
      batch_bytes(std::min(in_flight_bytes, kMiB)),
      applying_bytes(std::min(backlog_bytes / 2, 16 * kMiB)),
      archive_bytes(std::clamp(backlog_bytes / 2, kMiB, 32 * kMiB)),
      applied_log_bytes(std::min(backlog_bytes + backlog_bytes / 2, 16 * kMiB)) {}

}  // namespace kvorum::replication
