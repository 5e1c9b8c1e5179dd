#include "node/member/v2_gate.h"

#include <algorithm>

#include "fmt/format.h"
#include "store/cluster/version.h"

namespace kvorum::member {
namespace {

constexpr cluster::Version kFirstWithoutV2{.major = 3, .minor = 6};
constexpr std::chrono::seconds kV2AskTime(3);

enum class V2Support : uint8_t { kUnknown, kApplies, kCrashes };

V2Support SupportOf(const health::MemberHealth* member) {
  if (member == nullptr) return V2Support::kApplies;
  if (member->versions) {
    if (!member->versions->kvorum.empty()) return V2Support::kApplies;
    const std::optional<cluster::Version> release = cluster::ParseVersion(member->versions->server);
    if (release) return *release < kFirstWithoutV2 ? V2Support::kApplies : V2Support::kCrashes;
  }
  return member->is_kvorum ? V2Support::kApplies : V2Support::kUnknown;
}

/// If so, a request stays in the log until a new voter has started, and no snapshot can cover the request.
bool QuorumNeedsUnknownVoter(const health::ClusterHealth& health) {
  const auto is_unknown_voter = [](const health::MemberHealth& member) {
    return member.votes() && !member.has_started() && SupportOf(&member) == V2Support::kUnknown;
  };
  const auto unknown = std::ranges::count_if(health.members, is_unknown_voter);
  return unknown > 0 && 2 * unknown >= std::ranges::count_if(health.members, &health::MemberHealth::votes);
}

absl::Status JudgeV2(const health::ClusterHealth& health) {
  const std::optional<cluster::Version> version = cluster::ParseVersion(health.version);
  const bool admits_etcd_without_v2 = version && *version >= kFirstWithoutV2;
  if (admits_etcd_without_v2 && QuorumNeedsUnknownVoter(health)) {
    return absl::FailedPreconditionError(
        "etcdserver: the quorum needs a new member that has not started; start that member");
  }
  for (const health::MemberHealth& member : health.members) {
    const V2Support support = SupportOf(&member);
    if (support == V2Support::kCrashes) {
      return absl::FailedPreconditionError(
          fmt::format("etcdserver: member {} ({:x}, etcd {}) does not understand v2 requests", member.name,
                      member.id.value(), member.versions->server));
    }
    if (support == V2Support::kUnknown && member.has_started() && admits_etcd_without_v2) {
      return absl::FailedPreconditionError(
          fmt::format("etcdserver: member {} ({:x}) cannot be asked whether it understands v2 requests, "
                      "which etcd {} does not",
                      member.name, member.id.value(), version->ShortText()));
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status V2Gate::Check() const {
  absl::MutexLock lock(&mutex_);
  const std::pair now(cluster_.changes(), health_.answer_count());
  if (judged_at_ != now) {
    verdict_ = JudgeV2(health_.Current());
    judged_at_ = now;
  }
  return verdict_;
}

void V2Gate::MayHaveKeys(MemberId id, absl::AnyInvocable<void(bool)> done) {
  const V2Support support = SupportOf(health_.Current().Find(id));
  if (support != V2Support::kUnknown) return done(support == V2Support::kApplies);
  health_.Poll(kV2AskTime, id, [this, id, done = std::move(done)]() mutable {
    done(SupportOf(health_.Current().Find(id)) != V2Support::kCrashes);
  });
}

}  // namespace kvorum::member
