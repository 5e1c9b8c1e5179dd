#include "store/bbolt/appendix.h"

#include "base/random.h"
#include "base/testing/fault_env.h"
#include "gtest/gtest.h"

namespace kvorum::bbolt {
namespace {

std::optional<Appendix> Read(const std::string& file) {
  kvorum::testing::FaultEnv env;
  EXPECT_TRUE(env.OpenForWriting("file", Env::Create::kTruncate, 0600).value()->Append(file).ok());
  return ReadAppendix(env, "file").value();
}

TEST(Appendix, IsAbsentFromAPlainDatabase) {
  for (const size_t bytes : {0U, 32U, 4096U, 8192U + 32U}) EXPECT_FALSE(Read(std::string(bytes, 'd')));
}

TEST(Appendix, IsReadWholeOrNotAtAll) {
  Random random(1);
  for (int round = 0; round < 2000; ++round) {
    const std::string tree(random.OneIn(1, 2) ? random.Below(9000) : 4040 + random.Below(16), 't');
    const std::string appendix = EncodeAppendix(7, 9, tree);
    ASSERT_EQ(appendix.size() % 4096, 0U);
    const std::string database(4096 * random.Below(3), 'd');
    std::string file = database + appendix + std::string(32 * random.Below(2), 's');
    const Appendix read = Read(file).value();
    EXPECT_EQ(read.index, 7U);
    EXPECT_EQ(read.revision, 9);
    EXPECT_EQ(read.v2_tree.value_or("none"), tree);

    const size_t from_end = 1 + random.Below(random.OneIn(1, 2) ? 48 : appendix.size());
    char& byte = file[database.size() + appendix.size() - from_end];
    byte = static_cast<char>(static_cast<uint8_t>(byte) ^ (1 + random.Below(255)));
    EXPECT_EQ(Read(file).value_or(Appendix()).v2_tree.value_or(tree), tree);
  }
}

}  // namespace
}  // namespace kvorum::bbolt
