#include "server/root_account.h"

#include <algorithm>
#include <utility>

#include "absl/strings/escaping.h"
#include "base/config/root_password.h"
#include "base/env.h"
#include "base/piped_input.h"
#include "base/random.h"
#include "fmt/format.h"
#include "node/member/old_password.h"
#include "proto/rpc.pb.h"
#include "store/apply/control_entry.h"
#include "store/auth/bcrypt.h"
#include "store/auth/root_passwords.h"

namespace kvorum::server {

absl::StatusOr<std::string> ReadRootPassword(const config::Config& config) {
  if (config.root_password_file.empty()) return "";
  const auto invalid = [&config](std::string_view why) {
    return absl::InvalidArgumentError(
        fmt::format("--root-password-file {}: {}", config.root_password_file, why));
  };
  std::string content;
  if (const absl::Status read =
          PosixEnv().ReadRange(Rereadable(config.root_password_file), 0, 4096, &content);
      !read.ok())
    return invalid(std::string(read.message()));
  absl::StatusOr<std::string> password = config::ParseRootPassword(content);
  return password.ok() ? password : invalid(std::string(password.status().message()));
}

void RootAccount::Ensure(absl::AnyInvocable<void()> done) {
  done_ = std::move(done);
  ConfirmRead();
}

void RootAccount::ConfirmRead() {
  if (is_stopped_.load()) return;
  member_.reads().Confirm(MonotonicTime::max(), [this](const absl::Status& status) {
    status.ok() ? threads_.background->Post([this] { TakeStep(); }) : Retry(status);
  });
}

void RootAccount::Retry(const absl::Status& why) {
  KVORUM_LOG(logger_, kInfo, "retrying the setup of the root user", {"error", why});
  threads_.maintenance->PostAfter(member_.options().heartbeat_interval, [this] { ConfirmRead(); });
}

void RootAccount::TakeStep() {
  const std::optional<Step> step = NextStep();
  if (!step) {
    return threads_.maintenance->Post([this] {
      if (!is_stopped_.load()) done_();
    });
  }
  KVORUM_LOG(logger_, kInfo, "applying --root-password-file", {"step", step->description});
  member_.writes().ProposeOwn(
      {step->kind, step->request}, member::Leader::kAny,
      [this](const apply::Result& result) { result.status.ok() ? ConfirmRead() : Retry(result.status); });
}

std::optional<RootAccount::Step> RootAccount::NextStep() {
  using enum apply::RequestKind;
  const auth::Store& store = member_.auth();
  const std::string root(auth::kRoot);
  const auto hash = [this]() -> const std::string& {
    if (hash_.empty()) hash_ = auth::HashPassword(password_, cost_).value_or("");
    return hash_;
  };
  const auto grant = [&root](std::string_view key, std::string_view description) {
    etcdserverpb::AuthRoleGrantPermissionRequest request;
    request.set_name(root);
    request.mutable_perm()->set_key(std::string(key));
    return Step{kAuthRoleGrantPermission, request.SerializeAsString(), description};
  };
  const auto with_password = [&](auto request) {
    request.set_name(root);
    request.set_password(member::PasswordForEtcd34(member_.cluster().version(), &password_, &SystemEntropy));
    request.set_hashedpassword(absl::Base64Escape(hash()));
    return request.SerializeAsString();
  };
  const std::optional<auth::User> user = store.FindUser(root);
  if (!user) return Step{kAuthUserAdd, with_password(etcdserverpb::AuthUserAddRequest()), "adding the user"};
  if (store.FindRole(root) == nullptr) {
    etcdserverpb::AuthRoleAddRequest request;
    request.set_name(root);
    return Step{kAuthRoleAdd, request.SerializeAsString(), "adding the role"};
  }
  if (!std::ranges::contains(user->roles, root)) {
    etcdserverpb::AuthUserGrantRoleRequest request;
    request.set_user(root);
    request.set_role(root);
    return Step{kAuthUserGrantRole, request.SerializeAsString(), "granting the role"};
  }
  const settings::Settings stored = member_.cluster().settings();
  if (!auth::RemembersRootHashes(store, stored)) {
    constexpr std::string_view kDescription = "starting the password history";
    if (!store.enabled()) return grant(auth::kRootPasswordsKey, kDescription);
    return Step{kLeaseCheckpoint,
                apply::EncodeControl(settings::ChangeOf(auth::kRootPasswordsSetting, {.number = 1})),
                kDescription};
  }
  const auto matches = [this](const std::string& other) { return auth::PasswordMatches(password_, other); };
  if (user->no_password.value_or(false)) {
    KVORUM_LOG(logger_, kWarn,
               "--root-password-file cannot set a password: the root user was created without one, and "
               "authenticates only by certificate");
  } else if (!matches(user->password)) {
    if (std::ranges::none_of(auth::EarlierRootHashes(store), matches)) {
      if (const std::optional<auth::Permission> permission =
              auth::PermissionToRememberRootHash(store, stored, hash()))
        return grant(permission->key, "remembering the earlier password");
      return Step{kAuthUserChangePassword, with_password(etcdserverpb::AuthUserChangePasswordRequest()),
                  "changing the password"};
    }
    KVORUM_LOG(logger_, kWarn,
               "--root-password-file has an earlier password of root, which stays invalid: put the current "
               "password or a new one into the file");
  }
  return store.enabled() ? std::nullopt : std::optional(Step{kAuthEnable, "", "turning authentication on"});
}

}  // namespace kvorum::server
