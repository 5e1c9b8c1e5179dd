#pragma once

#include <functional>
#include <memory>
#include <string>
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

/// Who may do what while the authentication of either API is on (docs/internals/etcd/v2-keys.md,
/// "Permissions"): the users of this member's v2 store, the role guest, and v3's administrators. Thread-safe.
class AccessControl {
 public:
  virtual ~AccessControl() = default;

  /// Whether callers are checked; no lock while authentication never was on.
  virtual bool enabled() const = 0;

  using Ticket = auth::Passwords::Ticket;
  using Done = auth::Passwords::Done;
  /// Whether an access that was allowed is still allowed. Thread-safe; null for an access without a check.
  using Permit = std::function<bool()>;
  /// `permit` is set only for Verdict::kAllowed.
  using KeyDone = absl::AnyInvocable<void(Verdict verdict, Permit permit)>;
  struct KeyAccess {
    std::string key;  ///< the decoded path after "/v2/keys"
    bool write = false;
    bool recursive = false;
  };
  /// `request` and `writer` must outlive the ticket.
  virtual std::unique_ptr<Ticket> CheckKey(const http::Request& request, http::ResponseWriter& writer,
                                           KeyAccess access, KeyDone done) = 0;
  /// Whether the caller has the root role of either API.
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
