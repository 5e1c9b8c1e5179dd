#include <memory>
#include <optional>
#include <utility>

#include "api/v3/core.h"
#include "api/v3/services.h"
#include "net/http/browser.h"
#include "store/auth/basic_credentials.h"

namespace kvorum::api_v3 {
namespace {

using http::RootVerdict;

/// Shared with the callbacks that the check waits for.
struct PendingCheck {
  Core& core;
  std::shared_ptr<const http::Request> request;  // owns the texts of `info`
  grpc::CallInfo info;
  http::Loop& loop;
  absl::AnyInvocable<void(RootVerdict)> done;
  std::unique_ptr<auth::Passwords::Ticket> ticket;
};

RootVerdict VerdictOf(const absl::Status& allowed) {
  return allowed.ok() ? RootVerdict::kRoot : RootVerdict::kDenied;
}

void CheckByPassword(const std::shared_ptr<PendingCheck>& check, const auth::BasicCredentials& credentials) {
  const std::optional<auth::User> user = check->core.member().auth().FindUser(credentials.user);
  if (!user || user->no_password.value_or(false)) return check->done(RootVerdict::kDenied);
  check->ticket =
      check->core.passwords().Check(user->name, user->password, credentials.password, check->loop,
                                    [check, name = user->name](auth::Verdict verdict) {
                                      if (verdict == auth::Verdict::kBusy)
                                        return check->done(RootVerdict::kUnknown);
                                      if (verdict == auth::Verdict::kDenied)
                                        return check->done(RootVerdict::kDenied);
                                      check->done(VerdictOf(check->core.member().auth().CheckAdmin(name)));
                                    });
}

void Decide(const std::shared_ptr<PendingCheck>& check) {
  const Gate& gate = check->core.gate();
  if (!gate.closed()) return check->done(RootVerdict::kOpen);
  const std::string_view* header = check->info.Find("authorization");
  if (const auto credentials = header == nullptr ? std::nullopt : auth::ParseBasicCredentials(*header)) {
    return CheckByPassword(check, *credentials);
  }
  check->done(VerdictOf(gate.Admit(check->info, Audience::kAdministrators)));
}

}  // namespace

http::RootCheck Services::NewRootCheck(Confirmation confirmation) {
  return [&core = *core_, confirmation](const http::Request& request, http::Loop& loop,
                                        absl::AnyInvocable<void(RootVerdict)> done) {
    const auto check = std::make_shared<PendingCheck>(
        PendingCheck{.core = core,
                     .request = request.shared_from_this(),
                     .info = {.remote = request.remote,
                              .metadata = request.headers,
                              // A browser presents its user's certificate for any page.
                              .request = http::IsCrossOrigin(request) ? nullptr : request.shared_from_this()},
                     .loop = loop,
                     .done = std::move(done)});
    if (!core.gate().Confirms(check->info, confirmation)) return Decide(check);
    core.member().reads().ConfirmOn(loop, core.Deadline(check->info, loop.clock().Now()),
                                    [check](const absl::Status& status) {
                                      status.ok() ? Decide(check) : check->done(RootVerdict::kUnknown);
                                    });
  };
}

}  // namespace kvorum::api_v3
