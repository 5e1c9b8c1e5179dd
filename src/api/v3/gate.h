#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "auth/jwt.h"
#include "auth/store.h"
#include "grpc/server.h"
#include "member/member.h"

namespace kvorum::api_v3 {

/// Whom a method is for while authentication is on (docs/reference/v3-api.md, "Authentication").
enum class Audience : uint8_t {
  kAnybody,
  kUsers,           ///< whoever says who he is
  kAdministrators,  ///< users with the role root
  /// Decided where the keys are known: reads ask for an auth::ReadPermit, writes are decided at their place
  /// in the log (member/auth_requests.h).
  kByRequest,
};

/// Whether a call waits until this member has everything that the cluster had acknowledged when the call
/// came: before that it may not know of a changed password, or that authentication is on at all.
enum class Confirmation : uint8_t {
  /// The log or the handler sees to it, or the member speaks of itself and has to do so without a majority.
  kNone,
  kWhileClosed,  ///< while authentication is on, as far as this member knows
  kAlways,
};

struct Door {
  Audience audience = Audience::kAdministrators;
  Confirmation confirmation = Confirmation::kAlways;
  /// The field of the request by which a caller does without the confirmation; 0: there is none.
  uint32_t serializable_field = 0;
};
/// A method that is not listed is for administrators, and always confirmed.
Door DoorOf(std::string_view method);

/// How callers may say who they are.
struct Credentials {
  bool simple_tokens = true;
  auth::JwtTokens* jwt = nullptr;  ///< borrowed; tokens are these then
  bool certificates = false;       ///< a client's certificate names its user, where there is no token
};

/// Finds out who asks, and keeps out whom a method is not for. Thread-safe.
class Gate {
 public:
  Gate(member::Member* member, const Credentials& credentials)
      : member_(*member), credentials_(credentials) {}

  bool closed() const { return member_.auth().enabled(); }

  /// Nobody while authentication is off, and where the call has no credentials. Errors: InvalidTokenError;
  /// OldRevisionError for a token from before its user's password was changed.
  absl::StatusOr<auth::Identity> Identify(const grpc::CallInfo& info) const;
  absl::Status Admit(const grpc::CallInfo& info, Audience audience) const;
  /// The call has a token of a login that this member has not heard of yet: a confirmed read brings it.
  bool IsAhead(const grpc::CallInfo& info) const;
  /// Whether a read has to be confirmed before the caller is judged.
  bool Confirms(const grpc::CallInfo& info, Confirmation confirmation) const {
    return confirmation == Confirmation::kAlways ||
           (confirmation == Confirmation::kWhileClosed && closed()) || IsAhead(info);
  }

  /// Whether the caller may touch every key that hangs on a lease.
  absl::Status CheckLease(const grpc::CallInfo& info, auth::Access access, LeaseId lease) const;
  absl::Status CheckKeys(const grpc::CallInfo& info, auth::Access access,
                         std::span<const std::string> keys) const;

 private:
  absl::Status CheckKeySet(const grpc::CallInfo& info, auth::Access access, auth::FirstKey first_key) const;

  member::Member& member_;
  const Credentials credentials_;
};

}  // namespace kvorum::api_v3
