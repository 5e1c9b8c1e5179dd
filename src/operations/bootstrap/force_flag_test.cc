#include "operations/bootstrap/force_flag.h"

#include "base/testing/fault_env.h"
#include "gtest/gtest.h"
#include "operations/bootstrap/identity_file.h"
#include "operations/bootstrap/inspect.h"

namespace kvorum::bootstrap {
namespace {

/// A member that has served, and whose log may lack committed entries unless `is_in_every_quorum_`.
class ForceFlagTest : public ::testing::Test {
 protected:
  ForceFlagTest() {
    options_.data_dir = "data";
    options_.wal.env = &env_;
    EXPECT_TRUE(env_.CreateDirectories("data/member", 0700).ok());
    Change([](IdentityRecord& record) {
      record = {.stage = IdentityRecord::Stage::kMember, .id = MemberId(1), .history = {.value = 5}};
    });
  }

  void Change(absl::FunctionRef<void(IdentityRecord&)> change) {
    EXPECT_TRUE(IdentityFile::Open(options_).value()->Update(change).ok());
  }
  /// Whether the flag takes effect in the next start.
  bool Forces(bool has_flag = true) {
    options_.force_new_cluster = has_flag;
    Prepared prepared;
    LocalState local = Inspect(options_, prepared).value();
    local.has_log = true;
    local.read_log = [this] { return LogEnd{.index = {}, .is_in_every_quorum = is_in_every_quorum_}; };
    ForceFlag flag(options_);
    EXPECT_TRUE(flag.Spend(local, prepared).ok());
    return flag.options().force_new_cluster;
  }

  kvorum::testing::FaultEnv env_;
  Options options_;
  bool is_in_every_quorum_ = false;
};

TEST_F(ForceFlagTest, WorksOnceUntilAStartWithoutTheFlag) {
  EXPECT_TRUE(Forces());
  EXPECT_FALSE(Forces());
  EXPECT_FALSE(Forces());
  EXPECT_FALSE(Forces(/*has_flag=*/false));
  EXPECT_TRUE(Forces());
}

TEST_F(ForceFlagTest, ASpentFlagForcesOnlyAMemberThatHasEveryCommittedEntry) {
  is_in_every_quorum_ = true;
  EXPECT_TRUE(Forces());
  EXPECT_TRUE(Forces());
  Change([](IdentityRecord& record) { record.yielded_to = MemberId(2); });
  EXPECT_FALSE(Forces());
  Change([](IdentityRecord& record) {
    record.StopYielding();
    record.repair.stage = Repair::Stage::kDetected;
  });
  EXPECT_FALSE(Forces());
}

TEST_F(ForceFlagTest, TwoVotersWithTheFlagDoNotBothForce) {
  is_in_every_quorum_ = true;
  Change([](IdentityRecord& record) {
    record.peers.emplace().others[MemberId(2)] = {.urls = {}, .votes = true, .has_force_flag = true};
  });
  EXPECT_TRUE(Forces());
  EXPECT_FALSE(Forces());
}

TEST_F(ForceFlagTest, AReopenedMemberNeitherForcesNorRenewsTheFlag) {
  options_.is_reopened = is_in_every_quorum_ = true;
  EXPECT_FALSE(Forces());
  options_.is_reopened = is_in_every_quorum_ = false;
  EXPECT_FALSE(Forces());
}

TEST_F(ForceFlagTest, AFlagThatAnEarlierReleaseMayHaveUsedIsSpentUntilTheFileIsDeleted) {
  Change([](IdentityRecord& record) { record.history = {.value = 6, .parent = 5}; });
  EXPECT_FALSE(Forces());
  ASSERT_TRUE(env_.RemoveFile("data/member/refused-force").ok());
  EXPECT_TRUE(Forces());
}

}  // namespace
}  // namespace kvorum::bootstrap
