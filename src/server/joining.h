#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "base/thread_executor.h"
#include "bootstrap/joiner.h"
#include "config/join.h"
#include "dns/resolver.h"
#include "maintenance/maintenance.h"
#include "peer/greetings.h"

namespace kvorum::server {

inline constexpr std::string_view kInitPath = "/kvorum/init";

/// Errors: InvalidArgument, with the flag and the file.
absl::StatusOr<peer::JoinSecrets> ReadJoinSecrets(const config::Config& config);

/// --join on the real system: DNS, the archive, and what answers greetings and `kvorumctl init`.
class Joining {
 public:
  /// Asks DNS once. Borrows `config`, and what `options` borrows.
  static absl::StatusOr<std::unique_ptr<Joining>> Open(const config::Config& config,
                                                       const bootstrap::Options& options,
                                                       const member::MemberOptions& member,
                                                       peer::JoinSecrets secrets,
                                                       bootstrap::Joiner::Restore restore);
  ~Joining() { lookups_.Stop(); }

  bootstrap::Joiner& joiner() { return *joiner_; }
  http::Handler& greetings() { return *greetings_; }
  /// For kInitPath.
  http::Handler& init() { return *init_; }
  /// From now on the member answers greetings. It is borrowed until the ports are closed.
  void OnRunning(maintenance::Maintenance* member) { running_.store(member); }

 private:
  Joining(const config::Config& config, config::JoinList list, dns::Resolver resolver)
      : config_(config), list_(std::move(list)), resolver_(std::move(resolver)) {}

  /// The last answer of DNS. Has it asked again meanwhile.
  std::vector<std::string> Addresses();
  void LookUp();
  absl::StatusOr<std::optional<ClusterId>> FindArchived();

  const config::Config& config_;
  const config::JoinList list_;
  const dns::Resolver resolver_;
  std::optional<bootstrap::Joiner> joiner_;
  std::unique_ptr<http::Handler> greetings_;
  std::unique_ptr<http::Handler> init_;
  std::atomic<maintenance::Maintenance*> running_{nullptr};
  // A bucket is not listed at each attempt.
  absl::StatusOr<std::optional<ClusterId>> archived_;
  MonotonicTime archived_until_{};

  absl::Mutex mutex_;
  std::vector<std::string> addresses_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_lookup_ ABSL_GUARDED_BY(mutex_);
  ThreadExecutor lookups_{"join-dns"};
};

}  // namespace kvorum::server
