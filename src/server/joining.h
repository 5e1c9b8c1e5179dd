#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/config/join.h"
#include "base/thread_executor.h"
#include "net/dns/resolver.h"
#include "node/peer/greetings.h"
#include "operations/bootstrap/bootstrap.h"
#include "operations/bootstrap/greetings.h"
#include "operations/maintenance/maintenance.h"

namespace kvorum::server {

inline constexpr std::string_view kInitPath = "/kvorum/init";

/// Errors: InvalidArgument, with the flag and the file.
absl::StatusOr<peer::JoinSecrets> ReadJoinSecrets(const config::Config& config);

/// --join on the real system: DNS, and the handlers for join handshakes and `kvorumctl init`.
class Joining {
 public:
  /// Queries DNS once if there are names without a scheme. Borrows `config`.
  static absl::StatusOr<std::unique_ptr<Joining>> Open(const config::Config& config,
                                                       peer::JoinSecrets secrets);
  ~Joining() { lookups_.Stop(); }

  /// This object must outlive the returned options.
  bootstrap::JoinOptions Options(const member::MemberOptions& member);
  http::Handler& greetings() { return *greeting_handler_; }
  /// For kInitPath.
  http::Handler& init() { return *init_; }
  /// Passes all further handshakes to `member`, which is borrowed until the ports are closed.
  void OnRunning(maintenance::Maintenance* member);

 private:
  Joining(const config::Config& config, config::JoinList given, dns::Resolver resolver)
      : config_(config), given_(std::move(given)), resolver_(std::move(resolver)) {}

  /// Returns the result of the last DNS lookup, and starts another in the background when due.
  bootstrap::JoinList List();
  void LookUp(bool with_fixed_names);
  void AddMachinesOf(const config::Url& name, bootstrap::JoinList& list) const;

  const config::Config& config_;
  const config::JoinList given_;
  const dns::Resolver resolver_;
  bootstrap::Greetings greetings_{&SystemClock()};
  std::unique_ptr<http::Handler> greeting_handler_;
  std::unique_ptr<http::Handler> init_;
  std::atomic<maintenance::Maintenance*> running_{nullptr};
  int64_t restore_unix_seconds_ = 0;

  absl::Mutex mutex_;
  bootstrap::JoinList list_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_lookup_ ABSL_GUARDED_BY(mutex_);
  ThreadExecutor lookups_{"join-dns"};
};

}  // namespace kvorum::server
