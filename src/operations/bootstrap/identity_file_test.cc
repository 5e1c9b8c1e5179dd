#include "operations/bootstrap/identity_file.h"

#include "base/check.h"
#include "base/testing/fault_env.h"
#include "gtest/gtest.h"

namespace kvorum::bootstrap {
namespace {

using kvorum::testing::FaultEnv;

class RecordFileTest : public ::testing::Test {
 protected:
  RecordFileTest() {
    options_.data_dir = "data";
    options_.wal.env = &env_;
    KVORUM_CHECK(env_.CreateDirectories("data/member", 0700).ok());
  }

  /// Writes the files of a member that release 0.2 has repaired.
  void PutSideFiles() {
    for (const std::string name : {"identity", "peers", "repair"})
      env_.Put("data/member/" + name, PosixEnv().ReadFile(KVORUM_RECORDS "/0.2-" + name).value());
    env_.Put("data/member/copy", "damaged");
  }
  IdentityRecord Read() { return IdentityFile::Open(options_).value()->Get(); }
  absl::Status Rewrite() {
    return IdentityFile::Open(options_).value()->Update([](IdentityRecord&) {});
  }

  FaultEnv env_;
  Options options_;
};

TEST_F(RecordFileTest, CarriesTheSideFilesOverWhereverThePowerFails) {
  PutSideFiles();
  const IdentityRecord record = Read();
  EXPECT_EQ(record.stage, IdentityRecord::Stage::kMember);
  EXPECT_EQ(record.proposal, record.cluster);
  EXPECT_EQ(record.peers.value_or(Peers()).others.size(), 2U);
  EXPECT_EQ(record.repair.stage, Repair::Stage::kDone);
  EXPECT_EQ(record.repair.last.count, 1U);
  EXPECT_GT(record.repair.min_log_end.index, raft::Index(20));
  EXPECT_EQ(record.copied_at, 1U);
  for (uint64_t operations = 0; operations < 20; ++operations) {
    PutSideFiles();
    env_.StopAfter(operations);
    const bool is_done = Rewrite().ok();
    env_.Crash(operations % 2 == 0 ? FaultEnv::KeepNothing() : FaultEnv::KeepEverything());
    EXPECT_EQ(Read(), record) << operations;
    EXPECT_TRUE(is_done ? !env_.Exists("data/member/peers").value() : operations < 19) << operations;
  }
}

TEST_F(RecordFileTest, IsNotReadAfterAFlippedBit) {
  PutSideFiles();
  IdentityRecord record = Read();
  record.history = {.value = 2, .parent = 3, .source = "revision 4"};
  record.is_forcing = record.requires_tls = record.is_restore_pending = true;
  record.ancestors = {6, 7};
  record.token = "\xff";
  record.YieldToForced(MemberId(5), "http://m5");
  const std::string content = EncodeIdentity(record);
  EXPECT_EQ(DecodeIdentity(content), record);
  for (size_t bit = 0; bit < 8 * content.size(); bit += 3) {
    std::string corrupt = content;
    corrupt[bit / 8] = static_cast<char>(corrupt[bit / 8] ^ 1 << bit % 8);
    EXPECT_FALSE(DecodeIdentity(corrupt)) << bit;
  }
}

TEST_F(RecordFileTest, ADamagedOneAsksForARepairIfThereHasBeenOne) {
  env_.Put("data/member/identity", "damaged");
  EXPECT_EQ(Read().repair.stage, Repair::Stage::kNone);
  ASSERT_TRUE(env_.CreateDirectories("data/member/wal/damaged", 0700).ok());
  EXPECT_TRUE(Read().repair.is_guess);
}

TEST(RecordDeathTest, OnlyMovesForward) {
  const IdentityRecord member{.stage = IdentityRecord::Stage::kRemoved,
                              .id = MemberId(1),
                              .cluster = ClusterId(2),
                              .history = {.value = 1},
                              .peers = Peers()};
  const auto step = [&member](absl::FunctionRef<void(IdentityRecord&)> change) {
    IdentityRecord after = member;
    change(after);
    CheckStep(member, after);
  };
  EXPECT_DEATH(step([](IdentityRecord& record) { record.id = MemberId(3); }), "inherits");
  EXPECT_DEATH(step([](IdentityRecord& record) { record.cluster = ClusterId(3); }), "is forgotten");
  EXPECT_DEATH(step([](IdentityRecord& record) { record.stage = IdentityRecord::Stage::kMember; }),
               "follows");
  EXPECT_DEATH(step([](IdentityRecord& record) { record.history = {.value = 2}; }), "history 1 is forgotten");
  step([](IdentityRecord& record) {
    record.stage = IdentityRecord::Stage::kMember;
    record.history = {.value = 2, .parent = 1};
  });
}

}  // namespace
}  // namespace kvorum::bootstrap
