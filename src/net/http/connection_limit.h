#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "base/dynamic_limit.h"
#include "base/executor.h"
#include "net/http/io/byte_stream.h"

namespace kvorum::http {

/// Bounds the number of open connections of one or more servers, so that no address can keep the others out.
/// At the limit, a new connection replaces a connection of the address that holds the most. The one that is
/// closed has been idle for long, and has to be idle unless its address holds at least two connections more
/// than the newcomer's. Thread-safe; shared between the servers and their connections.
class ConnectionLimit final : public std::enable_shared_from_this<ConnectionLimit> {
 public:
  class Slot;

  /// Replaced connections that may be open beyond the limit, until their threads have closed them.
  static constexpr size_t kMaxClosing = 16;

  /// A connection is idle after `idle_after` without traffic in either direction.
  /// REQUIRES: max_connections > 0
  ConnectionLimit(DynamicLimit max_connections, std::chrono::nanoseconds idle_after,
                  DynamicLimit spare_connections = 0)
      : max_connections_(std::move(max_connections)),
        idle_after_(idle_after),
        spare_connections_(std::move(spare_connections)) {}

  struct Admission {
    std::shared_ptr<Slot> slot = nullptr;  ///< null if there is no room
    bool has_room_soon = false;            ///< replaced connections are about to close
    // Only at the limit.
    std::string top_address = {};
    size_t top_connections = 0;
  };
  struct Circumstances {
    bool has_spare_memory;  ///< the spare connections may be used
    bool is_local;          ///< from this machine, as an operator's: may replace a busy connection
  };
  /// `address` has no port. The connection is served on `executor`, which outlives the slot.
  Admission Admit(const std::string& address, Executor& executor, Circumstances circumstances = {});

  size_t max_connections() const { return max_connections_.value(); }

 private:
  using Slots = std::list<Slot*>;

  /// The connection of `address` that was idle for longest, among a sample.
  Slot& Quietest(const std::string& address) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Link(Slot& slot) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Unlink(Slot& slot) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Release(Slot& slot);

  const DynamicLimit max_connections_;
  const std::chrono::nanoseconds idle_after_;
  const DynamicLimit spare_connections_;

  absl::Mutex mutex_;
  std::map<std::string, Slots> by_address_ ABSL_GUARDED_BY(mutex_);
  std::set<std::pair<size_t, std::string>> by_count_ ABSL_GUARDED_BY(mutex_);
  size_t open_ ABSL_GUARDED_BY(mutex_) = 0;  // in by_address_
  size_t closing_ ABSL_GUARDED_BY(mutex_) = 0;
};

/// The place of one connection, until the slot is destroyed. Shared between the connection's stream and the
/// tasks that set the connection up.
class ConnectionLimit::Slot final : public std::enable_shared_from_this<Slot> {
 public:
  Slot(std::shared_ptr<ConnectionLimit> limit, std::string address, Executor& executor)
      : limit_(std::move(limit)), address_(std::move(address)), executor_(executor) {}
  ~Slot() { limit_->Release(*this); }

  /// Returns a stream that holds this slot until closed, and breaks if a newcomer takes the slot. On the
  /// connection's executor.
  std::unique_ptr<ByteStream> Wrap(std::unique_ptr<ByteStream> socket);

 private:
  friend class ConnectionLimit;
  class Stream;

  void Touch() { active_at_.store(executor_.clock().Now(), std::memory_order_relaxed); }
  void CloseStream();

  const std::shared_ptr<ConnectionLimit> limit_;
  const std::string address_;
  Executor& executor_;
  std::atomic<MonotonicTime> active_at_{executor_.clock().Now()};
  // Guarded by the limit's mutex.
  Slots::iterator position_;
  bool is_local_ = false;
  bool is_replaced_ = false;
  // On the executor only.
  ByteStream* stream_ = nullptr;
  bool must_close_ = false;
};

}  // namespace kvorum::http
