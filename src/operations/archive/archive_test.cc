#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/testing/fault_env.h"
#include "operations/archive/format/catalog.h"
#include "operations/archive/format/pack.h"
#include "operations/archive/reader/log_reader.h"
#include "operations/archive/target/target.h"
#include "operations/archive/writer/upkeep.h"
#include "proto/archive.pb.h"

namespace kvorum::archive {
namespace {

constexpr ClusterId kCluster(0xabc);

std::vector<raft::Entry> Entries(uint64_t first, uint64_t last, const std::string& data = "data",
                                 uint64_t term = 3) {
  std::vector<raft::Entry> entries;
  for (uint64_t i = first; i <= last; ++i)
    entries.push_back({.term = raft::Term(term), .index = raft::Index(i), .data = Bytes::Copy(data)});
  return entries;
}

/// A piece of the log whose entries all have this data.
EncodedLog PieceOf(uint64_t first, uint64_t last, const std::string& data = "data", uint64_t term = 3) {
  Chain before({});
  before.Add(Entries(1, first - 1, data, term));
  Tip tip{.link = before.link(), .at = {.index = first - 1}};
  return Continue(&tip, ToChunks(Entries(first, last, data, term)), static_cast<int64_t>(last));
}

class EachCodec : public ::testing::TestWithParam<Codec> {};
INSTANTIATE_TEST_SUITE_P(Pack, EachCodec, ::testing::Values(Codec::kDeflate, Codec::kZstd),
                         [](const auto& test) { return test.param == Codec::kZstd ? "zstd" : "deflate"; });

TEST_P(EachCodec, GivesBackWhatWasPackedOrSaysThatItIsDamaged) {
  std::string body;
  for (int i = 0; i < 400'000; ++i) body += std::to_string(i % 77);
  const std::string object = Pack("head", body, GetParam());
  EXPECT_LT(object.size(), body.size() / 2);
  EXPECT_EQ(Unpack(object)->head, "head");
  EXPECT_EQ(Unpack(object)->body, body);
  EXPECT_EQ(Unpack(Pack("", "", GetParam()))->body, "");
  for (const size_t at :
       {size_t{3}, size_t{15}, size_t{20}, size_t{30}, object.size() / 2, object.size() - 1}) {
    std::string corrupt = object;
    corrupt[at] ^= at == 15 ? 2 : 1;  // byte 15 then names the other codec
    EXPECT_TRUE(absl::IsDataLoss(Unpack(corrupt).status())) << at;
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

TEST_P(EachCodec, TakesNoMemoryForASizeThatCannotBe) {
  std::string object = Pack("", "body", GetParam());
  const size_t size_at = std::string_view("kvorum archive 1\n").size() + 8;
  object[size_at + 3] = 0x3f;  // about a gigabyte
  EXPECT_EQ(Unpack(object).status().message(),
            "an archive object is corrupt: the declared size is too large");
  const std::string zeros(100 << 20, '\0');  // nothing can be compressed further
  EXPECT_EQ(Unpack(Pack("", zeros, GetParam()))->body, zeros);
}

TEST(LogObject, HasTheEntriesOfItsClusterAlone) {
  const std::string object = EncodeLog(kCluster, PieceOf(7, 20));
  const auto part = DecodeLog(kCluster, object);
  ASSERT_TRUE(part.ok()) << part.status();
  EXPECT_EQ(part->entries, Entries(7, 20));
  EXPECT_EQ(part->LinkAt(6).witness, 6);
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
  void Write(const EncodedLog& log) {
    Timeline timeline{.catalog = {.cluster = kCluster, .timeline = {}}, .head = {}};
    ASSERT_TRUE(
        WritePiece(*target_, &timeline, log, log.marks.back().index % 2 == 0 ? Codec::kZstd : Codec::kDeflate)
            .ok());
  }
  void WriteLog(uint64_t first, uint64_t last) { Write(PieceOf(first, last)); }
  Catalog Listed() { return *ReadCatalog(*target_, kCluster, {}); }
  /// Returns the last index that a restore reaches, or the error.
  std::string ReadTo(uint64_t index) {
    LogReader reader(target_.get(), Listed(), {}, index);
    for (;;) {
      const auto part = reader.Next();
      if (!part.ok()) return std::string(part.status().message());
      if (*part == std::nullopt) return std::to_string(reader.end().index);
    }
  }
  void WriteBase(uint64_t index, bool complete = true) {
    const std::string base = FolderOfBase(folder_, {.index = index, .revision = 1, .unix_ms = 1});
    ASSERT_TRUE(target_->Write(PartName(base, 0), "x").ok());
    if (!complete) return;
    ASSERT_TRUE(target_->Write(base + "info", "y").ok());
  }
  std::vector<uint64_t> Reached(uint64_t from) {
    std::vector<uint64_t> ends;
    for (const LogPiece& piece : Listed().After(from)) ends.push_back(piece.last.index);
    return ends;
  }

  testing::FaultEnv env_;
  const std::unique_ptr<Target> target_ = NewDirectoryTarget("archive", &env_);
  const std::string folder_ = FolderOf(kCluster);
};

TEST_F(CatalogTest, IsEmptyWhereThereIsNothing) {
  EXPECT_TRUE(ReadCatalogs(*target_)->empty());
  EXPECT_EQ(Listed().End().index, 0);
}

TEST_F(CatalogTest, GoesOnThroughPiecesThatSeveralMembersWrote) {
  WriteBase(10);
  WriteBase(50, /*complete=*/false);
  WriteLog(5, 14);
  WriteLog(11, 20);
  WriteLog(11, 13);
  WriteLog(15, 30);
  WriteLog(31, 31);
  WriteLog(40, 45);  // after a gap
  EXPECT_EQ(ReadCatalogs(*target_)->at(0).folder(), "cluster-0000000000000abc/");
  EXPECT_EQ(Listed().bases.size(), 1);
  EXPECT_EQ(Reached(10), (std::vector<uint64_t>{20, 30, 31}));
  EXPECT_EQ(Reached(31), std::vector<uint64_t>{});
  EXPECT_EQ(Listed().End().index, 31);
}

TEST_F(CatalogTest, PassesOverFilesOfOthers) {
  WriteBase(1);
  ASSERT_TRUE(target_->Write(folder_ + "log/README", "x").ok());
  ASSERT_TRUE(target_->Write(folder_ + "base/x/info", "x").ok());
  EXPECT_EQ(Listed().End().index, 1);
}

TEST_F(CatalogTest, APieceOfAnotherHistoryIsNeverRead) {
  WriteLog(1, 10);
  Write(PieceOf(11, 20, "other"));
  Write(PieceOf(5, 30, "other"));
  EXPECT_THAT(ReadTo(15), ::testing::HasSubstr("a different history after log entry 10"));
  WriteLog(11, 15);
  EXPECT_EQ(ReadTo(15), "15");
}

TEST_F(CatalogTest, ASpliceWithoutLinksIsFoundByItsTerms) {
  const auto write = [this](uint64_t first, uint64_t last, uint64_t term) {
    EncodedLog log = PieceOf(first, last, "data", term);
    log.previous.reset();
    Write(log);
  };
  write(1, 10, 3);
  write(11, 20, 3);
  EXPECT_EQ(ReadTo(20), "20");
  for (const uint64_t term : {2U, 4U}) {
    write(11, 20, term);
    EXPECT_THAT(ReadTo(20), ::testing::HasSubstr("a different history")) << term;
  }
}

TEST(Place, IsTheSameHoweverItIsSpelt) {
  for (const char* text : {"s3://b/p", "S3://b/./p/", "s3://b/p//."})
    EXPECT_EQ(ParseLocation(text)->Text(), "s3://b/p/");
  for (const char* text : {"s3://b", "s3://b//", "s3://b/."})
    EXPECT_EQ(ParseLocation(text)->Text(), "s3://b/");
  for (const char* text : {"/a/b", "file:///a//b/", "/a/./b/."})
    EXPECT_EQ(ParseLocation(text)->Text(), "/a/b");
  EXPECT_EQ(ParseLocation("a")->Text(), ParseLocation("./a/")->Text());
  EXPECT_EQ(ParseLocation("s3://b//p//q")->path, "/p//q/") << "objects have been written under these names";
  for (const char* text : {"", "s3:/b", "s3:///p", "s3://b/p/../q", "gs://b"})
    EXPECT_FALSE(ParseLocation(text).ok()) << text;
}

TEST(Link, TellsHistoriesApartBehindTheirLastRequest) {
  const auto end_of = [](const std::string& request, uint64_t term) {
    Chain chain({});
    chain.Add(Entries(1, 2, request));
    chain.Add(Entries(3, 3, "", term));
    chain.Add(Entries(4, 4, "", 9));
    return chain.link();
  };
  EXPECT_EQ(Compare(end_of("a", 4), end_of("a", 4)), HistoryMatch::kSame);
  EXPECT_EQ(Compare(end_of("a", 4), end_of("b", 4)), HistoryMatch::kDifferent);
  EXPECT_EQ(Compare(end_of("a", 4), end_of("a", 5)), HistoryMatch::kDifferent);
  EXPECT_EQ(Compare(end_of("", 4), end_of("", 4)), HistoryMatch::kUnknown);
}

}  // namespace
}  // namespace kvorum::archive
