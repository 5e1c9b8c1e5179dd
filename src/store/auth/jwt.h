#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "base/clock.h"
#include "store/auth/store.h"

namespace kvorum::auth {

/// JSON Web Tokens (--auth-token jwt). Any member with the key can verify them, even after a restart.
/// Thread-safe.
class JwtTokens {
 public:
  struct Options {
    /// HS256, RS256, PS256, ES256, the same with 384 and 512, EdDSA.
    std::string sign_method;
    // The PEM contents of the key files. For the HS methods, `private_key` is the raw secret. With only a
    // public key, tokens can be verified but not issued.
    std::string public_key;
    std::string private_key;
    std::chrono::nanoseconds ttl = std::chrono::minutes(5);
  };

  /// `clock` is borrowed. Errors: InvalidArgument with etcd's texts.
  static absl::StatusOr<std::unique_ptr<JwtTokens>> Create(const Options& options, const Clock* clock);
  ~JwtTokens();

  /// Errors: VerifyOnlyError.
  absl::StatusOr<std::string> Make(std::string_view user, uint64_t revision) const;
  /// Returns the user and the auth revision of the login, or nullopt for an invalid or expired token. Valid
  /// tokens are cached, because checking a signature costs more than most requests.
  std::optional<Identity> Find(std::string_view token);

 private:
  class Key;
  struct Cache;
  JwtTokens(std::unique_ptr<Key> key, std::chrono::nanoseconds ttl, const Clock* clock);
  struct Claims;
  std::optional<Claims> Verify(std::string_view token) const;

  const std::unique_ptr<const Key> key_;
  const std::chrono::nanoseconds ttl_;
  const Clock& clock_;
  const std::unique_ptr<Cache> cache_;
};

}  // namespace kvorum::auth
