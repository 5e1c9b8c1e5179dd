#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/metrics.h"
#include "net/admission/ledger.h"
#include "net/admission/response_memory.h"
#include "net/admission/turnstile.h"

namespace kvorum::admission {

class Client;

/// ResourceExhausted with etcd's text, which etcd's clients know. The request had no effect.
absl::Status OverloadError();

struct Options {
  DynamicLimit memory_bytes = uint64_t{1} << 30;  ///< for the requests and responses of all clients
  /// While the whole process uses less memory than this, no client is refused.
  DynamicLimit plentiful_bytes = 0;
  const MemoryGauge* gauge = nullptr;  ///< borrowed; null: `memory_bytes` alone decides
  /// The limit on writes that are proposed but not yet applied. A write waits behind about this much work
  /// from each member.
  Cost write_window = 25'000;
  int64_t threads = 1;                   ///< I/O threads, and about as many for long reads
  const Clock* clock = &SystemClock();   ///< borrowed
  Logger* logger = &NullLogger();        ///< borrowed
  metrics::Registry* metrics = nullptr;  ///< borrowed; may be null. Must not be read after ~Admission.
};

/// The state shared by the connections of one user, certificate or address. Thread-safe.
struct Account {
  uint64_t id = 0;
  std::string name;  ///< "user alice", "certificate apiserver" or "address 10.0.0.7"
  std::atomic<int64_t> held_bytes{0};
  std::atomic<int64_t> connections{0};
};

/// Divides a member's memory and time between its clients (docs/internals/architecture.md, "Admission").
/// Shared by the server and its Clients. Thread-safe.
class Admission : public std::enable_shared_from_this<Admission> {
 public:
  /// Further names share the account "others".
  static constexpr size_t kMaxAccounts = 4096;

  explicit Admission(const Options& options);

  /// `remote` is "host:port". `common_name` is that of the client's certificate, or empty.
  std::shared_ptr<Client> NewClient(std::string_view remote, std::string_view common_name);

  /// Large requests while they are received and answered; their cost is their size in bytes.
  Turnstile& uploads() { return uploads_; }
  /// Writes, from their proposal to their result.
  Turnstile& writes() { return writes_; }
  /// Ranges that an I/O thread reads between two polls of its connections.
  Turnstile& short_reads() { return short_reads_; }
  /// Reads on the threads for long reads.
  Turnstile& long_reads() { return long_reads_; }
  ResponseMemory& responses() { return *responses_; }

  /// Whether the process uses less than `quarters` / 4 of Options::plentiful_bytes.
  bool UsesLessThan(int64_t quarters) const {
    return options_.gauge != nullptr &&
           options_.gauge->used_bytes() < options_.plentiful_bytes.signed_value() / 4 * quarters;
  }
  bool plentiful() const { return UsesLessThan(4); }
  int64_t limit_bytes() const { return options_.memory_bytes.signed_value(); }
  int64_t held_bytes() const { return held_bytes_.load(std::memory_order_relaxed); }
  /// Responses are produced only as fast as they are sent, and not buffered ahead.
  bool tight() const {
    constexpr int64_t kMaxBufferedAheadBytes = 128 << 20;  // more buffers make no response faster
    const int64_t held = held_bytes();
    return held > 0 && held >= std::min(limit_bytes() / 4, kMaxBufferedAheadBytes);
  }
  /// Stalled clients lose their memory early.
  bool scarce() const { return held_bytes() >= limit_bytes() / 2 || responses_->waiting() > 0; }

  struct Report {
    Ledger::Report clients;
    Ledger::Report prefixes;
    /// The accounts that have a connection, by name.
    std::map<std::string, std::shared_ptr<const Account>> accounts;
  };
  Report Read();
  /// Logs which clients have written most, at most once a minute.
  void OnQuotaExceeded();
  /// A connection was refused or replaced at the connection limit.
  void OnConnectionRefused() { ++refused_connections_; }

 private:
  friend class Client;

  std::shared_ptr<Account> Join(std::string_view kind, std::string_view name);
  void Leave(Account& account);
  void Record(const Account& account, std::string_view remote, const Usage& usage, std::string_view prefix,
              MonotonicTime now);
  void OnRefused(const Account& account, std::string_view remote);
  void OnStalled(const Account& account, std::string_view remote);
  /// Whether a warning may be logged now.
  bool IsDue(std::atomic<MonotonicTime>& next) const;
  void AddMetrics(metrics::Registry& registry);

  const Options options_;
  Turnstile uploads_;
  Turnstile writes_;
  Turnstile short_reads_;
  Turnstile long_reads_;
  const std::shared_ptr<ResponseMemory> responses_;
  std::atomic<int64_t> held_bytes_{0};
  std::atomic<uint64_t> last_id_{0};
  std::atomic<uint64_t> refused_{0};
  std::atomic<uint64_t> refused_connections_{0};
  std::atomic<uint64_t> stalled_{0};
  std::atomic<MonotonicTime> next_refusal_warning_{};
  std::atomic<MonotonicTime> next_stall_warning_{};
  std::atomic<MonotonicTime> next_quota_warning_{};

  absl::Mutex mutex_;
  std::map<std::string, std::shared_ptr<Account>> accounts_ ABSL_GUARDED_BY(mutex_);  // shared with Clients
  Ledger clients_ ABSL_GUARDED_BY(mutex_);
  Ledger prefixes_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace kvorum::admission
