#pragma once

#include <atomic>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "base/config/config.h"
#include "node/member/member.h"
#include "server/assembly/platform.h"

namespace kvorum::server {

/// Empty without --root-password-file. Errors: InvalidArgument, with the flag and the file.
absl::StatusOr<std::string> ReadRootPassword(const config::Config& config);

/// Ensures that root has the password, unless that was replaced, and that authentication is enabled. Each
/// step first checks what is missing, so several members may do this at once, and any may crash meanwhile.
class RootAccount {
 public:
  /// Borrows the pointers.
  RootAccount(std::string password, int bcrypt_cost, member::Member* member, Platform::Threads threads,
              Logger* logger)
      : password_(std::move(password)),
        cost_(bcrypt_cost),
        member_(*member),
        threads_(threads),
        logger_(*logger) {}

  /// Retries until all steps have succeeded. `done` then runs on the maintenance thread, unless Stop was
  /// called.
  void Ensure(absl::AnyInvocable<void()> done);
  /// Thread-safe.
  void Stop() { is_stopped_.store(true); }

 private:
  struct Step {
    apply::RequestKind kind;
    std::string request;
    std::string_view description;
  };
  std::optional<Step> NextStep();
  void ConfirmRead();
  void TakeStep();
  void Retry(const absl::Status& why);

  const std::string password_;
  const int cost_;
  std::string hash_;  // of password_; empty until a step needs it
  member::Member& member_;
  const Platform::Threads threads_;
  Logger& logger_;
  absl::AnyInvocable<void()> done_;
  std::atomic<bool> is_stopped_{false};
};

}  // namespace kvorum::server
