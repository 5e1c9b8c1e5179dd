#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

namespace kvorum::api_methods {

/// The callers that may use a method while authentication is on (docs/internals/etcd/v3-api.md,
/// "Authentication").
enum class Audience : uint8_t {
  kAnybody,
  kUsers,  ///< any authenticated user
  /// Like kUsers, but with --older-clients any caller.
  kUsersAndOlderClients,
  kAdministrators,  ///< users with the role root
  /// Depends on the request's keys. Reads need an auth::ReadPermit, and writes are checked when applied
  /// (apply/auth_requests.h).
  kByRequest,
};

/// Whether a call waits for a linearizable read before the caller is checked. Without that read, the member
/// may not know that a password has changed, or that authentication is enabled.
enum class Confirmation : uint8_t {
  /// The Raft log or the handler orders the check, or the method is local and must work without a quorum.
  kNone,
  kIfAuthEnabled,  ///< while authentication is on, as far as this member knows
  kAlways,
};

struct AccessRule {
  Audience audience = Audience::kAdministrators;
  Confirmation confirmation = Confirmation::kAlways;
  /// The number of the request field that lets a caller skip the confirmation, or 0.
  uint32_t serializable_field = 0;
};

/// The most that a call of the method can do.
enum class Effect : uint8_t {
  kRead,
  kLogin,    ///< creates a token, and changes nothing else
  kRenewal,  ///< keeps a lease or a revision for longer, and changes nothing else
  kWrite,
};

/// What the gRPC proxy does with a call under --namespace.
enum class Namespacing : uint8_t {
  kServed,      ///< the proxy has its own handler, which applies the namespace
  kRelayed,     ///< unchanged: the method concerns the whole cluster, reads no value and changes no key
  kTranslated,  ///< relayed with rewritten keys
  kRefused,     ///< the method would reach keys outside the namespace
};

/// Where a request names the key under which admission control counts its cost.
enum class KeyPosition : uint8_t { kNowhere, kFirstField, kTransaction };

/// Properties that few methods have.
struct Traits {
  KeyPosition key = KeyPosition::kNowhere;
  /// Recognizes the encoded requests that only read. Only for Effect::kWrite, and may be null.
  bool (*only_reads)(std::string_view request) = nullptr;
  /// Admitted even if the connection holds too much memory.
  bool is_exempt_from_overload = false;
  /// Admitted on a learner. The handler may still refuse a request.
  bool runs_on_learner = false;
  /// Admitted on a shadow in spite of the effect, because only that member's files change.
  bool runs_on_shadow = false;
  /// Admitted while the member's data differs from etcd's, because the method only reports the member's
  /// state.
  bool runs_while_outvoted = false;
  /// A call may wait or work for any length of time before its first response.
  bool may_take_long = false;
  /// A call may change keys that the gRPC proxy does not see, so that proxy must empty its cache.
  bool invalidates_cache = false;
  /// The label `type` of etcd_server_request_duration_seconds. Empty if etcd does not measure the method.
  std::string_view duration_label = {};
};

struct Method {
  std::string_view name;  ///< "/etcdserverpb.KV/Range"
  AccessRule access = {};
  Effect effect = Effect::kWrite;
  Namespacing namespacing = Namespacing::kRefused;
  /// The paths in the JSON gateway, after "/v3/". Unused elements are empty.
  std::array<std::string_view, 2> routes = {};
  Traits traits = {};

  /// Whether the encoded request may change keys, leases, users, members, settings or the database file.
  bool MayChange(std::string_view request) const {
    return effect == Effect::kWrite && (traits.only_reads == nullptr || !traits.only_reads(request));
  }
};

/// One row for each method in proto/. The rows live as long as the process.
std::span<const Method> AllMethods();

/// Returns null for an unknown method. Costs one lookup in a hash table. Thread-safe.
const Method* FindMethod(std::string_view name);

}  // namespace kvorum::api_methods
