#include "node/member/member_versions.h"

#include "base/version.h"

namespace kvorum::member {
namespace {

constexpr cluster::Version kFirstWithCurrentForm{.major = 3, .minor = 6};

}  // namespace

std::optional<cluster::Version> ReleaseOf(const health::MemberHealth& member) {
  return member.answers && member.versions ? cluster::ParseVersion(member.versions->server) : std::nullopt;
}

std::optional<cluster::Version> OldestRelease(const health::ClusterHealth& health) {
  std::optional<cluster::Version> oldest;
  for (const health::MemberHealth& member : health.members) {
    const std::optional<cluster::Version> release = ReleaseOf(member);
    if (!release) return std::nullopt;
    if (!oldest || *release < *oldest) oldest = release;
  }
  return oldest;
}

std::optional<MembershipForm> FormFor(std::string_view cluster_version) {
  const std::optional<cluster::Version> version = cluster::ParseVersion(cluster_version);
  if (!version || *version <= *cluster::ParseVersion(kMinClusterVersion)) return std::nullopt;
  return *version >= kFirstWithCurrentForm ? MembershipForm::kCurrent : MembershipForm::kLegacy;
}

std::optional<MembershipForm> FormFor(const health::ClusterHealth& health) {
  for (const health::MemberHealth& member : health.members) {
    const std::optional<cluster::Version> release = ReleaseOf(member);
    if (release && *release < kFirstWithCurrentForm) return MembershipForm::kLegacy;
  }
  if (OldestRelease(health)) return MembershipForm::kCurrent;
  return FormFor(health.version);
}

}  // namespace kvorum::member
