#include "node/member/old_token.h"

#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::member {
namespace {

using health::testing::ClusterFromLetters;

TEST(MemberOldToken, IsNeededUpToEtcd352) {
  health::ClusterHealth health = ClusterFromLetters("VVV");
  for (const auto& [release, is_needed] :
       {std::pair("3.4.42", true), {"3.5.2", true}, {"3.5.3", false}, {"3.6.0", false}, {"", false}}) {
    health.members[1].versions = health::Versions{.server = release};
    EXPECT_EQ(NeedsOldTokens(health), is_needed) << release;
  }
}

TEST(MemberOldToken, IsNotNeededForKvorumWithAVersionLimit) {
  health::ClusterHealth health = ClusterFromLetters("VVdu");
  health.version = "3.4.0";
  health.members[1].versions = health::Versions{.server = "3.4.0", .kvorum = "1.0.0"};
  EXPECT_FALSE(NeedsOldTokens(health));
}

TEST(MemberOldToken, FollowsTheClusterVersionForAnEtcdMemberThatHasNotResponded) {
  health::ClusterHealth health = ClusterFromLetters("VVd");
  health.members[2].is_kvorum = false;
  health.members[2].client_urls = {"http://etcd:2379"};
  EXPECT_FALSE(NeedsOldTokens(health));
  health.version = "3.4.0";
  EXPECT_TRUE(NeedsOldTokens(health));
}

}  // namespace
}  // namespace kvorum::member
