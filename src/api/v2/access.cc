#include "api/v2/access.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "api/v2/auth_table.h"
#include "api/v2/key_reply.h"
#include "api/v2/token_endpoint.h"
#include "base/alive.h"
#include "base/check.h"
#include "fmt/format.h"
#include "store/auth/basic_credentials.h"

namespace kvorum::api_v2 {
namespace {

/// A shorter name, which an operator may have chosen, could be guessed.
constexpr size_t kMinDiscoveryTokenBytes = 32;

/// What the caller shows; null where that is nothing.
const std::string_view* Authorization(const http::Request& request) {
  const std::string_view* header = request.Find("authorization");
  return header == nullptr || header->empty() ? nullptr : header;
}

/// A check in progress: first against v2's users, and then against v3's.
struct PendingCheck final : AccessControl::Ticket {
  AccessControl::KeyDone done;
  std::unique_ptr<AccessControl::Ticket> password;
  Alive alive;

  void Finish(Verdict verdict, AccessControl::Permit permit = nullptr) {
    std::exchange(done, nullptr)(verdict, std::move(permit));
  }
};

class AccessControlImpl final : public AccessControl {
 public:
  explicit AccessControlImpl(const HandlerOptions& options)
      : options_(options), table_(&options.member->v2_store()), passwords_(options.password_executor) {}

  bool enabled() const override { return options_.member->auth().enabled() || table_.enabled(); }

  std::unique_ptr<Ticket> CheckKey(const http::Request& request, http::ResponseWriter& writer,
                                   KeyAccess access, KeyDone done) override {
    if (!enabled()) return Allow(nullptr, std::move(done));
    if (Authorization(request) == nullptr && AllowsAnonymous(access))
      return Allow([this, access = std::move(access)] { return AllowsAnonymous(access); }, std::move(done));
    return Check(
        request, writer.loop(), options_.check_v3_root_locally,
        [this, access = std::move(access)](const User& user) { return Allows(user, access); },
        std::move(done));
  }

  std::unique_ptr<Ticket> CheckRoot(const http::Request& request, http::ResponseWriter& writer,
                                    Done done) override {
    KeyDone finish = [done = std::move(done)](Verdict verdict, const Permit&) mutable { done(verdict); };
    if (!enabled()) return Allow(nullptr, std::move(finish));
    return Check(
        request, writer.loop(), options_.check_v3_root, [](const User& user) { return user.HasRole(kRoot); },
        std::move(finish));
  }

 private:
  using UserRule = std::function<bool(const User&)>;

  static std::unique_ptr<Ticket> Allow(Permit permit, KeyDone done) {
    done(Verdict::kAllowed, std::move(permit));
    return nullptr;
  }

  bool AllowsAnonymous(const KeyAccess& access) const {
    const std::shared_ptr<const Role> guest = table_.FindRole(kGuest);
    // As in etcd, the guest's exact patterns also cover recursive requests.
    return (guest != nullptr && guest->Allows(access.key, access.write, /*recursive=*/false)) ||
           IsInDiscoveryToken(access.key);
  }

  /// The members of a new cluster have no login. Their credential is the token in the discovery URL.
  bool IsInDiscoveryToken(std::string_view key) const {
    const std::string registry = fmt::format("{}/", kRegistryKey);
    if (options_.discovery_scheme.empty() || !key.starts_with(registry)) return false;
    const std::string_view directory = key.substr(0, key.find('/', registry.size()));
    if (directory.size() < registry.size() + kMinDiscoveryTokenBytes) return false;
    const std::string size_path = fmt::format("{}{}/_config/size", kClientsRoot, directory);
    return ReadFile(options_.member->v2_store(), size_path).has_value();
  }

  bool Allows(const User& user, const KeyAccess& access) const {
    if (!user.roles) return false;
    return std::ranges::any_of(*user.roles, [&](const std::string& name) {
      const std::shared_ptr<const Role> role = table_.FindRole(name);
      return role != nullptr && role->Allows(access.key, access.write, access.recursive);
    });
  }

  /// Allows a v2 user with the right password who passes `rule`, and an administrator of v3.
  std::unique_ptr<Ticket> Check(const http::Request& request, http::Loop& loop, const http::RootCheck& v3,
                                UserRule rule, KeyDone done) {
    auto check = std::make_unique<PendingCheck>();
    check->done = std::move(done);
    const std::string_view* const header = Authorization(request);
    const std::optional<auth::BasicCredentials> credentials =
        header == nullptr ? std::nullopt : auth::ParseBasicCredentials(*header);
    const std::shared_ptr<const User> user = credentials ? table_.FindUser(credentials->user) : nullptr;
    if (user == nullptr) {
      CheckV3Root(request, loop, v3, *check);
      return check;
    }
    Permit permit = [this, user, rule = std::move(rule)] {
      const std::shared_ptr<const User> now = table_.FindUser(user->name);
      return now != nullptr && now->password == user->password && rule(*now);
    };
    check->password = passwords_.Check(
        user->name, user->password, credentials->password, loop,
        [this, &request, &loop, &v3, &pending = *check, permit = std::move(permit)](Verdict verdict) mutable {
          if (verdict == Verdict::kBusy) return pending.Finish(verdict);
          if (verdict == Verdict::kAllowed && permit()) return pending.Finish(verdict, std::move(permit));
          CheckV3Root(request, loop, v3, pending);
        });
    return check;
  }

  void CheckV3Root(const http::Request& request, http::Loop& loop, const http::RootCheck& v3,
                   PendingCheck& check) const {
    const auth::Store& users = options_.member->auth();
    if (!users.enabled()) return check.Finish(Verdict::kDenied);
    http::CheckRoot(
        v3, request, loop,
        [&check, alive = check.alive.handle(), &users, state = users.state()](http::RootVerdict verdict) {
          if (!alive) return;
          if (verdict == http::RootVerdict::kRoot)
            return check.Finish(Verdict::kAllowed, [&users, state] { return users.state() == state; });
          check.Finish(verdict == http::RootVerdict::kUnknown ? Verdict::kBusy : Verdict::kDenied);
        });
  }

  const HandlerOptions options_;
  const AuthTable table_;
  auth::Passwords passwords_;
};

}  // namespace

std::unique_ptr<AccessControl> NewAccessControl(const HandlerOptions& options) {
  KVORUM_CHECK(options.member != nullptr && options.password_executor != nullptr);
  return std::make_unique<AccessControlImpl>(options);
}

}  // namespace kvorum::api_v2
