#include "store/backend/lmdb_env.h"

#include <memory>
#include <string>
#include <string_view>

#include "base/testing/temp_directory.h"
#include "base/wrong_total.h"
#include "gtest/gtest.h"

namespace kvorum::backend {
namespace {

class LmdbEnvTest : public ::testing::Test {
 protected:
  void SetUp() override {
    ASSERT_TRUE(LmdbEnv::Create(directory_.path()).ok());
    env_ = LmdbEnv::Open(directory_.path(), 64 << 20, Durability::kOnSync).value();
  }
  void Write(std::string_view value) {
    MDB_txn* const txn = env_->BeginWrite().value();
    ASSERT_TRUE(PutRecord(env_->TableOf(txn, Bucket::kMeta), "key", value, Place::kAnywhere).ok());
    ASSERT_TRUE(env_->CommitWrite(txn).ok());
  }
  MDB_txn* Begin() { return env_->BeginRead().value(); }
  std::string ReadAndEnd(MDB_txn* txn) {
    std::string value(GetRecord(env_->TableOf(txn, Bucket::kMeta), "key").value().value_or(""));
    env_->EndRead(txn);
    return value;
  }

  testing::TempDirectory directory_;
  std::shared_ptr<LmdbEnv> env_;
};

TEST_F(LmdbEnvTest, AReadSeesTheLastCommitWhicheverReadEndedBeforeIt) {
  Write("old");
  MDB_txn* const across_the_commit = Begin();
  EXPECT_EQ(ReadAndEnd(Begin()), "old");
  Write("new");
  EXPECT_EQ(ReadAndEnd(across_the_commit), "old");
  for (MDB_txn* txn : {Begin(), Begin(), Begin()}) EXPECT_EQ(ReadAndEnd(txn), "new");
}

TEST_F(LmdbEnvTest, AWrongTotalAbortsATestAndIsRecomputedInAProgram) {
  Write("value");
  const int64_t counted = env_->ReadSizes().value().in_use_bytes;
  const auto commit_wrong_total = [this] {
    MDB_txn* const txn = env_->BeginWrite().value();
    env_->TableOf(txn, Bucket::kMeta).totals->other_bytes = -1;
    return env_->CommitWrite(txn).ok() ? env_->ReadSizes().value().in_use_bytes : 0;
  };
  EXPECT_EXIT((TolerateWrongTotals(), _exit(commit_wrong_total() == counted ? 0 : 1)),
              ::testing::ExitedWithCode(0), "");
  EXPECT_DEATH(commit_wrong_total(), "the total of the records in the database is -1");
}

TEST_F(LmdbEnvTest, ReadsThatHaveEndedKeepNoOldPages) {
  for (MDB_txn* txn : {Begin(), Begin()}) ReadAndEnd(txn);
  const std::string value(10'000, 'v');
  for (int i = 0; i < 500; ++i) Write(value);
  EXPECT_LT(env_->ReadSizes().value().file_bytes, 1 << 20);
}

}  // namespace
}  // namespace kvorum::backend
