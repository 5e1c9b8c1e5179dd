#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "api/methods/methods.h"
#include "net/grpc/server.h"
#include "node/member/member.h"
#include "store/auth/jwt.h"
#include "store/auth/store.h"

namespace kvorum::api_v3 {

using api_methods::AccessRule;
using api_methods::Audience;
using api_methods::Confirmation;

class OlderClients;

/// The accepted kinds of credentials.
struct Credentials {
  bool simple_tokens = true;
  auth::JwtTokens* jwt = nullptr;  ///< borrowed; if set, replaces simple tokens
  bool certificates = false;       ///< without a token, the client certificate names the user
  /// Borrowed. If set, Audience::kUsersAndOlderClients needs no credentials, and such callers are recorded.
  OlderClients* older_clients = nullptr;
};

/// gRPC clients send the token as "token", and HTTP clients as "authorization".
std::optional<std::string_view> TokenOf(const grpc::CallInfo& info);

/// Authenticates callers and enforces access rules. The gate is closed while authentication is enabled.
/// Thread-safe.
class Gate {
 public:
  Gate(member::Member* member, const Credentials& credentials)
      : member_(*member), credentials_(credentials) {}

  bool closed() const { return member_.auth().enabled(); }

  /// Returns an empty identity if authentication is off or the call has no credentials.
  /// Errors: InvalidTokenError; OldRevisionError if the token predates a password change.
  absl::StatusOr<auth::Identity> Identify(const grpc::CallInfo& info) const;
  absl::Status Admit(const grpc::CallInfo& info, Audience audience) const;
  /// Whether the call's token is from a login that this member has not applied yet. A confirmed read catches
  /// up.
  bool IsAhead(const grpc::CallInfo& info) const;
  /// Whether a read has to be confirmed before the caller is checked.
  bool Confirms(const grpc::CallInfo& info, Confirmation confirmation) const {
    return confirmation == Confirmation::kAlways ||
           (confirmation == Confirmation::kIfAuthEnabled && closed()) || IsAhead(info);
  }

  /// Checks the caller's access to every key attached to the lease.
  absl::Status CheckLease(const grpc::CallInfo& info, auth::Access access, LeaseId lease) const;
  absl::Status CheckKeys(const grpc::CallInfo& info, auth::Access access,
                         std::span<const std::string> keys) const;

 private:
  absl::Status CheckKeySet(const grpc::CallInfo& info, auth::Access access, auth::FirstKey first_key) const;

  member::Member& member_;
  const Credentials credentials_;
};

}  // namespace kvorum::api_v3
