#pragma once

#include <algorithm>
#include <cstdint>

#include "base/memory_gauge.h"

namespace kvorum {

/// The memory that a member may use for work in progress, and its division into shares. Each share has one
/// owner, which stays within the share, so no part of a member waits for memory that another part holds. The
/// key index, the leases and the v2 tree grow with the data, and are not part of the budget.
class MemoryBudget {
 public:
  static constexpr uint64_t kMinBytes = uint64_t{32} << 20;

  MemoryBudget() = default;
  explicit MemoryBudget(uint64_t bytes) : bytes_(bytes) {}
  /// The default: half of the process's limit, also after the limit has changed. The rest is for the data and
  /// the page cache. Borrows `process`.
  explicit MemoryBudget(const MemoryGauge& process) : process_(&process) {}

  uint64_t bytes() const {
    return process_ == nullptr ? bytes_
                               : std::max(static_cast<uint64_t>(process_->limit_bytes()) / 2, kMinBytes);
  }

  /// Requests and responses of clients, from the first byte received to the last byte sent.
  uint64_t client_bytes() const;
  /// The fixed cost of open client connections: buffers, TLS state and header tables.
  uint64_t connection_bytes() const;
  /// Events that wait in the queues of watchers.
  uint64_t watch_bytes() const;
  /// Raft log entries in memory, including those on their way to or from other members.
  uint64_t replication_bytes() const;
  /// Applied changes that are not yet committed to the database.
  uint64_t write_buffer_bytes() const;

 private:
  uint64_t bytes_ = uint64_t{4} << 30;
  const MemoryGauge* process_ = nullptr;
};

}  // namespace kvorum
