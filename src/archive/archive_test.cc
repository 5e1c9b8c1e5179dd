#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "archive/catalog.h"
#include "archive/log_object.h"
#include "archive/pack.h"
#include "archive/target.h"
#include "base/testing/fault_env.h"
#include "proto/archive.pb.h"

namespace kvorum::archive {
namespace {

constexpr ClusterId kCluster(0xabc);

LogPart Entries(uint64_t first, uint64_t last) {
  LogPart part;
  for (uint64_t i = first; i <= last; ++i) {
    part.entries.push_back({.type = raft::EntryType::kNormal,
                            .term = raft::Term(3),
                            .index = raft::Index(i),
                            .data = Bytes::Copy("data")});
  }
  part.marks.push_back({.index = last, .revision = static_cast<int64_t>(last), .unix_ms = 1000});
  return part;
}

TEST(Pack, GivesBackWhatWasPackedOrSaysThatItIsDamaged) {
  std::string body;
  for (int i = 0; i < 100'000; ++i) body += std::to_string(i % 77);
  const std::string object = Pack("head", body);
  EXPECT_LT(object.size(), body.size() / 2);
  EXPECT_EQ(Unpack(object)->head, "head");
  EXPECT_EQ(Unpack(object)->body, body);
  EXPECT_EQ(Unpack(Pack("", ""))->body, "");
  for (const size_t at : {size_t{3}, size_t{20}, size_t{30}, object.size() / 2, object.size() - 1}) {
    std::string damaged = object;
    damaged[at] ^= 1;
    EXPECT_TRUE(absl::IsDataLoss(Unpack(damaged).status())) << at;
    EXPECT_TRUE(absl::IsDataLoss(Unpack(object.substr(0, at)).status())) << at;
  }
}

TEST(Pack, LeavesWhatHardlyGetsSmaller) {
  std::string text;
  for (uint64_t state = 1; text.size() < 200'000; state = state * 6364136223846793005 + 1) {
    text.push_back(static_cast<char>('0' + (state >> 58)));  // six bits in eight, as in base64
  }
  const std::string object = Pack("", text);
  EXPECT_GT(object.size(), text.size());
  EXPECT_EQ(Unpack(object)->body, text);
}

TEST(Pack, TakesNoMemoryForASizeThatCannotBe) {
  std::string object = Pack("", "body");
  const size_t size_at = std::string_view("kvorum archive 1\n").size() + 8;
  object[size_at + 3] = 0x3f;  // about a gigabyte
  EXPECT_EQ(Unpack(object).status().message(),
            "an object of the archive is damaged: it says that it is too large");
  const std::string zeros(100 << 20, '\0');  // nothing can be compressed further
  EXPECT_EQ(Unpack(Pack("", zeros))->body, zeros);
}

TEST(LogObject, HasTheEntriesOfItsClusterAlone) {
  const std::string object = EncodeLog(kCluster, Encode(Entries(7, 20)));
  const auto part = DecodeLog(kCluster, object);
  ASSERT_TRUE(part.ok()) << part.status();
  EXPECT_EQ(part->entries, Entries(7, 20).entries);
  EXPECT_EQ(part->marks[0].unix_ms, 1000);
  EXPECT_TRUE(absl::IsDataLoss(DecodeLog(ClusterId(1), object).status()));
}

TEST(LogObject, HasEntries) {
  kvorumpb::LogHead head;
  head.set_cluster(kCluster.value());
  head.set_first(1);
  head.add_marks();
  EXPECT_TRUE(absl::IsDataLoss(DecodeLog(kCluster, Pack(head.SerializeAsString(), "")).status()));
}

class CatalogTest : public ::testing::Test {
 protected:
  void WriteLog(uint64_t first, uint64_t last) {
    const Position at = {.index = last, .revision = static_cast<int64_t>(last), .unix_ms = 1};
    ASSERT_TRUE(
        target_->Write(NameOfLog(folder_, first, at), EncodeLog(kCluster, Encode(Entries(first, last))))
            .ok());
  }
  void WriteBase(uint64_t index, bool complete = true) {
    const std::string base = FolderOfBase(folder_, {.index = index, .revision = 1, .unix_ms = 1});
    ASSERT_TRUE(target_->Write(PartName(base, 0), "x").ok());
    if (!complete) return;
    ASSERT_TRUE(target_->Write(base + "info", "y").ok());
  }
  std::vector<uint64_t> Reached(uint64_t from) {
    std::vector<uint64_t> ends;
    for (const LogPiece& piece : ReadCatalog(*target_, folder_)->After(from))
      ends.push_back(piece.last.index);
    return ends;
  }

  testing::FaultEnv env_;
  const std::unique_ptr<Target> target_ = NewDirectoryTarget("archive", &env_);
  const std::string folder_ = FolderOf(kCluster);
};

TEST_F(CatalogTest, IsEmptyWhereThereIsNothing) {
  EXPECT_TRUE(ListClusters(*target_)->empty());
  EXPECT_EQ(ReadCatalog(*target_, folder_)->End().index, 0);
}

TEST_F(CatalogTest, GoesOnThroughPiecesThatSeveralMembersWrote) {
  WriteBase(10);
  WriteBase(50, /*complete=*/false);
  WriteLog(5, 14);
  WriteLog(11, 20);
  WriteLog(11, 13);
  WriteLog(15, 30);
  WriteLog(31, 31);
  WriteLog(40, 45);  // behind a gap
  EXPECT_EQ(*ListClusters(*target_), std::vector<std::string>{"cluster-0000000000000abc/"});
  EXPECT_EQ(ReadCatalog(*target_, folder_)->bases.size(), 1);
  EXPECT_EQ(Reached(10), (std::vector<uint64_t>{20, 30, 31}));
  EXPECT_EQ(Reached(31), std::vector<uint64_t>{});
  EXPECT_EQ(ReadCatalog(*target_, folder_)->End().index, 31);
}

TEST_F(CatalogTest, PassesOverFilesOfOthers) {
  WriteBase(1);
  ASSERT_TRUE(target_->Write(folder_ + "log/README", "x").ok());
  ASSERT_TRUE(target_->Write(folder_ + "base/x/info", "x").ok());
  EXPECT_EQ(ReadCatalog(*target_, folder_)->End().index, 1);
}

}  // namespace
}  // namespace kvorum::archive
