#include <fstream>
#include <future>
#include <map>
#include <memory>
#include <string>
#include <thread>

#include "absl/strings/escaping.h"
#include "base/await_status.h"
#include "base/compression/testing/entries.h"
#include "base/crc32c.h"
#include "base/env.h"
#include "base/random.h"
#include "base/testing/eventually.h"
#include "base/testing/temp_directory.h"
#include "base/wire.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "store/backend/backend_format.h"
#include "store/backend/compressed_record.h"
#include "store/backend/database_file.h"
#include "store/backend/dictionaries.h"
#include "store/backend/lmdb_backend.h"
#include "store/backend/memory_backend.h"
#include "store/backend/record_stream.h"
#include "store/backend/salvaged_file.h"
#include "store/backend/scrub.h"

namespace kvorum::backend {
namespace {

class CompressedDatabase : public ::testing::Test {
 protected:
  using Records = std::map<std::string, std::string>;

  void SetUp() override { Reopen(true); }

  /// Encodes a record as mvcc/ does, with the lease after the value.
  static std::string RecordOf(const std::string& key, const std::string& value) {
    std::string record;
    wire::AppendBytes(record, 1, key);
    if (!value.empty()) wire::AppendBytes(record, kValueField, value);
    wire::AppendUint(record, 6, 99);
    return record;
  }
  /// Lines differ within a value but recur in other values, so only a dictionary compresses them well.
  std::string Object(size_t bytes) {
    std::string text;
    for (uint64_t line = random_.Below(50); text.size() < bytes; ++line)
      text += fmt::format("{:x}: {}\n", Random(line % 400).Next(), line % 9 == 0 ? random_.Below(1000) : 0);
    return text.substr(0, bytes);
  }
  std::string Noise(size_t bytes) {
    std::string text(bytes, '\0');
    for (char& byte : text) byte = static_cast<char>(random_.Next());
    return text;
  }

  void Put(const std::string& value) {
    const std::string key = fmt::format("{:08}", written_.size());
    backend_->Put(Bucket::kKey, key, Bytes::Copy(written_[key] = RecordOf(key, value)));
  }
  /// As the applier does for an entry that has come with a frame. Returns that frame.
  std::string PutOffered(uint64_t dictionary) {
    namespace entries = compression::testing;
    const std::string value = entries::Text(dictionary, 3000);
    const entries::TestEntry entry = entries::EntryOf({Noise(600), value}, entries::DictionaryOf(dictionary));
    backend_->BeginEntry();
    backend_->compression().Offer(entry.plain, entry.values);
    Put(value);
    backend_->EndEntry({.index = written_.size(), .term = 1});
    return std::string(entry.values->back().frame.view());
  }
  void Mark(bool is_marked) {
    std::promise<absl::Status> done;
    backend_->compressed_wal_mark().Set(is_marked,
                                        [&done](absl::Status status) { done.set_value(std::move(status)); });
    ASSERT_EQ(done.get_future().get(), absl::OkStatus());
  }
  void Reopen(bool compression) {
    backend_.reset();
    backend_ = OpenLmdbBackend(
                   {.directory = directory_.path(), .map_size_bytes = 256 << 20, .compression = compression})
                   .value();
  }
  void Defragment() {
    std::promise<absl::Status> done;
    backend_->Defragment([&done](absl::Status status) { done.set_value(std::move(status)); });
    ASSERT_EQ(done.get_future().get(), absl::OkStatus());
  }
  std::string path() const { return directory_.path() + "/data.mdb"; }
  std::string File() const { return PosixEnv().ReadFile(path()).value(); }
  void FlipBit(size_t at) const {
    const auto file = PosixEnv().OpenForWriting(path(), Env::Create::kNever).value();
    const std::string flipped(1, static_cast<char>(File().at(at) ^ 1));
    ASSERT_TRUE(file->Seek(at).ok() && file->Append(flipped).ok());
  }

  /// Checks every read method.
  void ExpectAllIn(ReadView& view) const {
    Records scanned;
    const auto keep = [&](std::string_view key, std::string_view value) {
      return scanned.emplace(key, value).second;
    };
    ASSERT_EQ(view.Scan(Bucket::kKey, "", "", keep), absl::OkStatus());
    EXPECT_TRUE(scanned == written_);
    std::map<std::string, std::string_view> got;
    for (const auto& [key, record] : written_) {
      got[key] = view.Get(Bucket::kKey, key).value().value_or("");
      EXPECT_EQ(view.PlainSize(view.Locate(Bucket::kKey, key).value().value_or(Located()).value),
                record.size());
    }
    for (const auto& [key, record] : written_) EXPECT_TRUE(got[key] == record) << key;
    const auto is_summary = [this](std::string_view key, std::string_view value) {
      EXPECT_TRUE(value == RecordOf(std::string(key), "") || value == written_.at(std::string(key))) << key;
      return true;
    };
    EXPECT_EQ(view.ScanSummaries("", is_summary), absl::OkStatus());
  }

  Random random_{2379};
  Records written_;
  kvorum::testing::TempDirectory directory_;
  std::unique_ptr<Backend> backend_;
};

TEST_F(CompressedDatabase, GivesBackWhatWasPutWhetherItIsOnOrOff) {
  for (int round = 0; round < 8; ++round) {
    for (int i = 0; i < 150; ++i) {
      const size_t bytes = random_.Below(size_t{1} << (8 + random_.Below(10)));
      const uint64_t kind = random_.Below(6);
      Put(kind == 0 ? Noise(bytes) : kind == 1 ? std::string(bytes, '\0') : Object(bytes));
    }
    if (random_.OneIn(1, 3)) Defragment();
    ExpectAllIn(*backend_->NewReadView());
    Reopen(round % 3 != 1);
  }
  ExpectAllIn(*backend_->NewReadView());
  backend_.reset();
  ExpectAllIn(*OpenDatabaseFile(path()).value());
}

TEST_F(CompressedDatabase, ShrinksMoreOnceItHasADictionary) {
  const auto bytes_for_a_megabyte = [this] {
    const int64_t before = backend_->sizes().in_use_bytes;
    for (int i = 0; i < 128; ++i) Put(Object(8 << 10));
    Reopen(true);
    return backend_->sizes().in_use_bytes - before;
  };
  Put(Object(8 << 10));
  EXPECT_GT(bytes_for_a_megabyte(), (1 << 20) / 3);
  EXPECT_LT(bytes_for_a_megabyte(), (1 << 20) / 10);
}

TEST_F(CompressedDatabase, KeepsOfferedFramesWhileItHasRoomForTheirDictionaries) {
  std::vector<std::string> frames;
  for (uint64_t i = 0; i < Dictionaries::kMaxCount + 3; ++i) frames.push_back(PutOffered(i));
  Reopen(true);
  EXPECT_EQ(backend_->compression().newest_dictionary().dictionary,
            compression::testing::DictionaryOf(Dictionaries::kMaxCount - 1));
  const std::unique_ptr<ReadView> view = backend_->NewReadView();
  ExpectAllIn(*view);
  for (size_t i = 0; i < Dictionaries::kMaxCount; ++i) {
    const Located stored = view->Locate(Bucket::kKey, fmt::format("{:08}", i)).value().value_or(Located());
    const CompressedRecord record = CompressedRecord::Parse(stored.value).value_or(CompressedRecord());
    EXPECT_TRUE(record.frame == frames[i] && record.dictionary == i + 1) << i;
  }
}

// Otherwise a member that catches up would raise NOSPACE for data that fits into the quota.
TEST_F(CompressedDatabase, CountsUncommittedValuesWithTheirFrames) {
  constexpr int64_t kValues = 100;
  backend_->LogReaches(0);  // holds back commits
  int64_t frame_bytes = 0;
  for (int64_t i = 0; i < kValues; ++i) frame_bytes += std::ssize(PutOffered(1));
  EXPECT_GT(backend_->sizes().buffered_bytes, frame_bytes);
  EXPECT_LT(backend_->sizes().buffered_bytes, frame_bytes + kValues * 500);
  backend_->compression().SetEnabled(false);
  EXPECT_GT(backend_->sizes().buffered_bytes, kValues * 3000);
  backend_->compression().SetEnabled(true);
  backend_->LogReaches(kValues);
  EXPECT_EQ(AwaitStatus([this](auto done) { backend_->Commit(done); }), absl::OkStatus());
  EXPECT_EQ(backend_->sizes().buffered_bytes, 0);
}

TEST_F(CompressedDatabase, MakesRoomWhenItIsFullOfDictionaries) {
  for (uint64_t i = 0; i <= Dictionaries::kMaxCount; ++i) PutOffered(i);
  const uint64_t file = backend_->compression().newest_dictionary().file;
  uint64_t index = written_.size();
  ASSERT_TRUE(Eventually([&] {
    if (backend_->compression().newest_dictionary().file != file) return true;
    backend_->BeginEntry();
    backend_->EndEntry({.index = ++index, .term = 1});
    return false;
  }));
  EXPECT_LT(backend_->compression().newest_dictionary().number, 2U);
  ExpectAllIn(*backend_->NewReadView());
}

TEST_F(CompressedDatabase, AdaptsToANewWorkloadAsQuicklyAsToTheFirst) {
  const auto bytes_for = [this](uint64_t workload, int megabytes) {
    const int64_t before = backend_->sizes().in_use_bytes;
    const std::string common = compression::testing::Text(workload, 8 << 10);
    for (int i = 0; i < megabytes * 128; ++i) Put(common + Noise(300));
    EXPECT_EQ(AwaitStatus([this](auto done) { backend_->Commit(done); }), absl::OkStatus());
    return backend_->sizes().in_use_bytes - before;
  };
  bytes_for(1, 18);
  bytes_for(2, 3);
  EXPECT_LT(bytes_for(2, 1), (1 << 20) / 10);
  const size_t dictionaries = backend_->compression().newest_dictionary().number;
  bytes_for(1, 3);
  EXPECT_LT(bytes_for(1, 1), (1 << 20) / 10);
  EXPECT_EQ(backend_->compression().newest_dictionary().number, dictionaries)
      << "the first dictionary is used again";
}

TEST_F(CompressedDatabase, ADictionaryFromBeforeACompactionDoesNotReturn) {
  PutOffered(1);
  backend_->Put(Bucket::kMeta, kCompactedKey, BigEndian64(5));
  Defragment();
  for (int start = 0; start < 2; ++start) {
    PutOffered(1);
    Reopen(true);
    EXPECT_EQ(backend_->compression().newest_dictionary().number, 0U);
  }
  ExpectAllIn(*backend_->NewReadView());
}

TEST_F(CompressedDatabase, ADefragmentationKeepsAFrameUntilACompactionMayHaveRemovedSamples) {
  const std::string frame = PutOffered(1);
  const std::string dictionary(compression::testing::DictionaryOf(1)->content().substr(0, 1000));
  Reopen(true);
  Defragment();
  EXPECT_TRUE(File().contains(frame) && File().contains(dictionary));
  ExpectAllIn(*backend_->NewReadView());
  backend_->Put(Bucket::kMeta, kCompactedKey, BigEndian64(1));
  Defragment();
  EXPECT_FALSE(File().contains(frame) || File().contains(dictionary));
  ExpectAllIn(*backend_->NewReadView());
}

TEST_F(CompressedDatabase, ADefragmentationDoesNotOutgrowTheQuota) {
  Put(std::string(1 << 20, 'v'));
  Reopen(false);
  backend_->SetQuota(StoredBytes(1 << 20));
  EXPECT_TRUE(absl::IsResourceExhausted(AwaitStatus([this](auto done) { backend_->Defragment(done); })));
  EXPECT_LT(backend_->sizes().total_bytes, 1 << 20);
  backend_->SetQuota(StoredBytes(2 << 20));
  Defragment();
  ExpectAllIn(*backend_->NewReadView());
}

TEST_F(CompressedDatabase, NoPageOfADictionaryIsIndispensable) {
  for (int i = 0; i < 150; ++i) Put(Object(8 << 10));
  backend_->BeginEntry();  // a file without an applied index is an unfinished copy
  backend_->EndEntry({.index = 1, .term = 1});
  Reopen(true);
  const std::string content(backend_->compression().newest_dictionary().dictionary->content());
  backend_.reset();
  const std::string intact = File();
  const size_t begin = intact.find(content);
  ASSERT_NE(begin, std::string::npos);
  for (size_t at = begin / kPageBytes * kPageBytes; at < begin + content.size() + kChecksumBytes;
       at += kPageBytes) {
    std::ofstream(path(), std::ios::binary) << std::string(intact).replace(at, kPageBytes, Noise(kPageBytes));
    EXPECT_FALSE(SalvageFile(path()).value().has_lost_dictionary) << at - begin;
  }
}

TEST_F(CompressedDatabase, TheStoredCrcStandsForThePlainRecord) {
  for (int i = 0; i < 40; ++i) Put(Noise(100) + std::string(1000 + random_.Below(20'000), 'v'));
  Reopen(true);
  const std::unique_ptr<ReadView> view = backend_->NewReadView();
  for (const auto& [key, plain] : written_) {
    const Located stored = view->Locate(Bucket::kKey, key).value().value_or(Located());
    CompressedRecord record = CompressedRecord::Parse(stored.value).value_or(CompressedRecord());
    const auto before = static_cast<uint32_t>(random_.Next());
    EXPECT_EQ(record.ExtendCrc(before), Crc32c(before, plain));
    std::string buffer;
    record.plain_crc = ~Crc32c(0, plain);
    EXPECT_TRUE(absl::IsDataLoss(record.Decompress(nullptr, buffer).status()));
    // Releases 0.2 and 0.3 pass both frames to Zstandard.
    record.plain_crc.reset();
    record.frame = stored.value.substr(stored.value.size() - record.frame.size() - 12);
    EXPECT_TRUE(record.Decompress(nullptr, buffer).value() == plain);
  }
}

TEST_F(CompressedDatabase, AStreamOfRecordsBringsTheDictionariesThatTheyNeed) {
  for (uint64_t i = 0; i < 9; ++i) PutOffered(i % 3);
  Reopen(true);
  RecordEncoder encoder(backend_->NewReadView(), /*keeps_frames=*/true);
  RecordDecoder decoder;
  Records received;
  const auto take = [&](Bucket bucket, std::string_view key, std::string_view value) {
    if (bucket != Bucket::kKey) return absl::OkStatus();
    const CompressedRecord record = CompressedRecord::Parse(value).value_or(CompressedRecord());
    EXPECT_TRUE(absl::IsDataLoss(RecordDecoder().DictionaryOf(record).status()));
    return record.Decompress(decoder.DictionaryOf(record).value().get(), received[std::string(key)]).status();
  };
  while (!decoder.ended())
    ASSERT_EQ(decoder.Append(encoder.Next(100).value().view(), take), absl::OkStatus());
  EXPECT_TRUE(received == written_);
}

TEST_F(CompressedDatabase, TheMarkOfACompressedWalSurvivesEveryNewFile) {
  PutOffered(1);
  Mark(true);
  backend_->compression().SetEnabled(false);
  Defragment();
  std::promise<absl::Status> replaced;
  backend_->Replace(MemoryBackend::Create()->NewReadView(), {.index = 9, .term = 1},
                    [&replaced](absl::Status status) { replaced.set_value(std::move(status)); });
  ASSERT_EQ(replaced.get_future().get(), absl::OkStatus());
  Reopen(false);
  EXPECT_TRUE(backend_->compressed_wal_mark().is_set());
  Mark(false);
  Reopen(false);
  EXPECT_FALSE(backend_->compressed_wal_mark().is_set());
}

TEST_F(CompressedDatabase, StaysOfVersionOneWhileNothingShrinks) {
  Put(std::string(400, 'v'));
  for (int i = 0; i < 100; ++i) Put(i % 2 == 0 ? Noise(20'000) : absl::Base64Escape(Noise(30'000)));
  Reopen(true);
  EXPECT_EQ(File().find(kCompressedFormatValue), std::string::npos);
}

TEST_F(CompressedDatabase, IsOfVersionOneAfterADefragmentationWithoutCompression) {
  Put(std::string(1 << 20, 'v'));
  Reopen(false);
  EXPECT_NE(File().find(kCompressedFormatValue), std::string::npos);
  EXPECT_GT(backend_->sizes().in_use_bytes, (1 << 20) / CompressedRecord::kMaxRatio);
  EXPECT_LT(backend_->sizes().in_use_bytes, 100'000);
  Defragment();
  EXPECT_EQ(File().find(kCompressedFormatValue), std::string::npos);
  ExpectAllIn(*backend_->NewReadView());
}

TEST_F(CompressedDatabase, ADamagedRecordIsFound) {
  Put(Object(1500));
  Reopen(true);
  FlipBit(File().find("\x28\xb5\x2f\xfd") + 100);  // within a frame of Zstandard
  EXPECT_TRUE(absl::IsDataLoss(backend_->NewReadView()->Get(Bucket::kKey, "00000000").status()));
}

TEST_F(CompressedDatabase, TheScrubChecksRecordsAsTheyAreStored) {
  for (int i = 0; i < 3; ++i) Put(std::string(10'000, 'x'));
  Reopen(true);
  int compressed = 0;
  const auto count = [&](std::string_view, std::string_view value) {
    compressed += CompressedRecord::Is(value) ? 1 : 0;
    return true;
  };
  EXPECT_EQ(backend_->NewReadView()->ScanStored(Bucket::kKey, "", count), absl::OkStatus());
  EXPECT_EQ(compressed, 3);
  Scrub scrub(backend_.get());
  EXPECT_TRUE(scrub.Step(15'000).value());
  EXPECT_FALSE(scrub.Step(15'000).value());
  FlipBit(File().find("\x28\xb5\x2f\xfd") + 8);  // within a frame of Zstandard
  EXPECT_TRUE(absl::IsDataLoss(scrub.Step(1 << 20).status()));
}

TEST_F(CompressedDatabase, ADamagedDictionaryIsFoundByTheScrubAndAtTheStart) {
  for (int i = 0; i < 150; ++i) Put(Object(8 << 10));
  Reopen(true);
  FlipBit(File().find("\x37\xa4\x30\xec") + 5000);  // within a dictionary
  EXPECT_THAT(Scrub(backend_.get()).Step(1 << 20).status().ToString(),
              ::testing::HasSubstr("dictionary 1 is corrupt"));
  backend_.reset();
  EXPECT_TRUE(absl::IsDataLoss(OpenLmdbBackend({.directory = directory_.path()}).status()));
}

}  // namespace
}  // namespace kvorum::backend
