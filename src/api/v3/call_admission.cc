#include "api/v3/call_admission.h"

#include "api/v3/errors.h"
#include "api/v3/inner_calls.h"
#include "base/status.h"
#include "base/utf8.h"
#include "base/version.h"
#include "node/member/errors.h"
#include "store/cluster/version.h"

namespace kvorum::api_v3 {
namespace {

/// Whether the cluster version is still unset, or between 3.0 and this member's version.
bool IsKnownVersion(std::string_view version) {
  if (version.empty()) return true;
  const std::optional<cluster::Version> known = cluster::ParseVersion(version);
  static const cluster::Version own = *cluster::ParseVersion(kClusterVersion);
  return known && known->major == own.major && known->minor <= own.minor;
}

/// Refuses a call if the connection holds too much memory. The inner calls of an admitted call always pass.
absl::Status CheckMemory(const grpc::CallInfo& info, grpc::MethodKind kind) {
  admission::Client* const client = info.client();
  if (client == nullptr || client->Fits(0) || IsInner(info)) return absl::OkStatus();
  client->CountRefusal();
  return kind == grpc::MethodKind::kBidiStream ? StreamOverloadError() : admission::OverloadError();
}

/// Some of these methods act without a proposal, through the leader. The proposer refuses the other writes.
bool AlwaysAffectsCluster(const api_methods::Method& method) {
  return method.effect == api_methods::Effect::kRenewal ||
         (method.effect == api_methods::Effect::kWrite && method.traits.only_reads == nullptr &&
          !method.traits.runs_on_shadow);
}

}  // namespace

bool CallAdmission::Capable() {
  const uint64_t change = member_.cluster().version_changes();
  if (capable_at_.load(std::memory_order_acquire) != change) {
    capable_.store(IsKnownVersion(member_.cluster().version()), std::memory_order_relaxed);
    capable_at_.store(change, std::memory_order_release);
  }
  return capable_.load(std::memory_order_relaxed);
}

absl::Status CallAdmission::Admit(const grpc::CallInfo& info, grpc::MethodKind kind) {
  static constexpr api_methods::Traits kNoTraits;
  const MethodStats* const stats = metrics_.Find(info.method);
  const api_methods::Traits& traits = stats == nullptr ? kNoTraits : stats->method->traits;
  if (stats != nullptr) stats->started->Add();
  if (!Capable()) return NotCapableError();
  if (!traits.is_exempt_from_overload) KVORUM_RETURN_IF_ERROR(CheckMemory(info, kind));
  if (!traits.runs_on_learner && !member_.serves()) return NotSupportedForLearnerError();
  if (!traits.runs_while_outvoted && member_.beside_etcd().hold.is_refusing()) return member::OutvotedError();
  if (!member_.profile().affects_cluster() && stats != nullptr && AlwaysAffectsCluster(*stats->method))
    return member::ShadowError();
  const std::string_view* version = info.Find("client-api-version");
  if (version != nullptr && !IsUtf8(*version)) return InvalidClientApiVersionError();
  metrics_.CountRequest(kind, version);
  const std::string_view* has_leader = info.Find("hasleader");
  if (has_leader == nullptr || *has_leader != "true") return absl::OkStatus();
  // Admit calls during an election: clients arrive as soon as the leader dies, and some give up if refused.
  const member::MemberStatus status = member_.status();
  return status.leader == MemberId(0) && !status.is_electing ? NoLeaderError() : absl::OkStatus();
}

absl::Status CallAdmission::AdmitUser(const grpc::CallInfo& info, Audience audience,
                                      size_t request_bytes) const {
  KVORUM_RETURN_IF_ERROR(gate_.Admit(info, audience));
  if (user_limits_ == nullptr) return absl::OkStatus();
  const absl::StatusOr<auth::Identity> caller = gate_.Identify(info);
  // Bad credentials are reported later, by the handlers that need an identity.
  return caller.ok() ? user_limits_->Take(caller->user, request_bytes) : absl::OkStatus();
}

admission::Client* CallAdmission::ClientOf(const grpc::CallInfo& info) const {
  admission::Client* const client = info.client();
  if (client == nullptr || !gate_.closed()) return client;
  const absl::StatusOr<auth::Identity> caller = gate_.Identify(info);
  return caller.ok() ? &client->As(caller->user) : client;
}

}  // namespace kvorum::api_v3
