#include "api/v3/gate.h"

#include <charconv>
#include <optional>
#include <vector>

#include "api/v3/older_clients.h"
#include "base/status.h"
#include "store/auth/errors.h"

namespace kvorum::api_v3 {

std::optional<std::string_view> TokenOf(const grpc::CallInfo& info) {
  const std::string_view* token = info.Find("token");
  if (token == nullptr) token = info.Find("authorization");
  if (token == nullptr) return std::nullopt;
  constexpr std::string_view kBearer = "bearer ";
  const std::string_view scheme = token->substr(0, kBearer.size());
  const bool bearer = std::equal(scheme.begin(), scheme.end(), kBearer.begin(), kBearer.end(),
                                 [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a + 32 : a) == b; });
  return bearer ? token->substr(kBearer.size()) : *token;
}

absl::StatusOr<auth::Identity> Gate::Identify(const grpc::CallInfo& info) const {
  const auth::Store& store = member_.auth();
  if (!store.enabled()) return auth::Identity();
  // Read the revision first, so that a concurrent change makes the identity stale.
  const uint64_t revision = store.revision();
  if (const std::optional<std::string_view> token = TokenOf(info)) {
    if (credentials_.jwt != nullptr) {
      std::optional<auth::Identity> identity = credentials_.jwt->Find(*token);
      if (!identity) return auth::InvalidTokenError();
      KVORUM_RETURN_IF_ERROR(store.CheckLogin(*identity));
      identity->by_token = true;
      return *std::move(identity);
    }
    std::optional<std::string> user;
    if (credentials_.simple_tokens) user = member_.tokens().Find(*token);
    if (!user) return auth::InvalidTokenError();
    return auth::Identity{.user = *std::move(user), .revision = revision, .by_token = true};
  }
  // An external gateway presents one certificate on behalf of all clients.
  if (!credentials_.certificates || info.request == nullptr || !info.request->secure ||
      info.Find("grpcgateway-accept") != nullptr) {
    return auth::Identity();
  }
  // As in etcd, a certificate without a common name is a login without any permission. The JSON gateway does
  // not pass such a certificate on.
  return auth::Identity{.user = std::string(info.request->common_name), .revision = revision};
}

absl::Status Gate::Admit(const grpc::CallInfo& info, Audience audience) const {
  if (!closed() || audience == Audience::kAnybody || audience == Audience::kByRequest)
    return absl::OkStatus();
  const absl::StatusOr<auth::Identity> caller = Identify(info);
  if (caller.ok() && audience == Audience::kAdministrators) return member_.auth().CheckAdmin(caller->user);
  if (caller.ok() && caller->revision != 0) return absl::OkStatus();
  // An invalid token is ignored too: Patroni sends its expired token, and does not log in again for this
  // call.
  if (audience == Audience::kUsersAndOlderClients && credentials_.older_clients != nullptr) {
    credentials_.older_clients->Record(info.remote);
    return absl::OkStatus();
  }
  return caller.ok() ? auth::UserEmptyError() : caller.status();
}

bool Gate::IsAhead(const grpc::CallInfo& info) const {
  if (!closed() || !credentials_.simple_tokens || credentials_.jwt != nullptr) return false;
  const std::optional<std::string_view> token = TokenOf(info);
  if (!token) return false;
  const std::string_view number = token->substr(std::min(token->rfind('.'), token->size() - 1) + 1);
  uint64_t index = 0;
  const auto [end, error] = std::from_chars(number.data(), number.data() + number.size(), index);
  return error == std::errc() && end == number.data() + number.size() && index >= member_.applied_index() &&
         !member_.tokens().Find(*token);
}

absl::Status Gate::CheckLease(const grpc::CallInfo& info, auth::Access access, LeaseId lease) const {
  // A missing lease has no keys and passes, so that the handler can report the lease as gone.
  return CheckKeySet(info, access,
                     [&](std::string_view from) { return member_.lessor().FirstKey(lease, from); });
}

absl::Status Gate::CheckKeys(const grpc::CallInfo& info, auth::Access access,
                             std::span<const std::string> keys) const {
  // An etcd leader returns a lease's keys in any order.
  std::vector<std::string_view> sorted(keys.begin(), keys.end());
  std::ranges::sort(sorted);
  return CheckKeySet(info, access, [&sorted](std::string_view from) -> std::optional<std::string> {
    const auto key = std::ranges::lower_bound(sorted, from);
    return key == sorted.end() ? std::nullopt : std::optional(std::string(*key));
  });
}

absl::Status Gate::CheckKeySet(const grpc::CallInfo& info, auth::Access access,
                               auth::FirstKey first_key) const {
  if (!closed()) return absl::OkStatus();
  const auth::Store& store = member_.auth();
  KVORUM_ASSIGN_OR_RETURN(const auth::Identity caller, Identify(info));
  if (caller.revision == 0) return auth::UserEmptyError();
  if (store.CheckAdmin(caller.user).ok()) return absl::OkStatus();
  return store.CheckKeys(caller, access, first_key);
}

}  // namespace kvorum::api_v3
