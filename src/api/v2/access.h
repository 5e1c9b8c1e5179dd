#pragma once

#include <memory>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "api/v2/endpoint.h"
#include "api/v2/handler.h"
#include "net/http/handler.h"
#include "store/auth/passwords.h"

namespace kvorum::api_v2 {

using auth::Verdict;  // kBusy: 503 with kBusyText
inline constexpr std::string_view kDeniedText = "Insufficient credentials";
inline constexpr std::string_view kBusyText = "too many passwords are being checked, try again";

/// Who may do what while v2 auth is on (docs/internals/etcd/v2-keys.md, "Permissions"). Reads users and roles
/// from this member's v2 store. Thread-safe.
class AccessControl {
 public:
  virtual ~AccessControl() = default;

  /// Whether v2 auth is on; no lock while it never was.
  virtual bool enabled() const = 0;

  using Ticket = auth::Passwords::Ticket;
  using Done = auth::Passwords::Done;
  /// `key`: the decoded, uncleaned path after "/v2/keys".
  virtual std::unique_ptr<Ticket> CheckKey(const http::Request& request, http::ResponseWriter& writer,
                                           std::string_view key, bool write, bool recursive, Done done) = 0;
  /// Whether the caller has the root role.
  virtual std::unique_ptr<Ticket> CheckRoot(const http::Request& request, http::ResponseWriter& writer,
                                            Done done) = 0;
};

std::unique_ptr<AccessControl> NewAccessControl(const HandlerOptions& options);

// The endpoints beside the keys. `access` is borrowed.
std::unique_ptr<Endpoint> NewAuthEndpoint(const HandlerOptions& options, AccessControl* access);
std::unique_ptr<Endpoint> NewMembersEndpoint(const HandlerOptions& options, AccessControl* access);
std::unique_ptr<Endpoint> NewMachinesEndpoint(const HandlerOptions& options);
std::unique_ptr<Endpoint> NewStatsEndpoint(const HandlerOptions& options);

}  // namespace kvorum::api_v2
