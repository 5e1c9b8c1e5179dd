#include "store/backend/record_stream.h"

#include <sys/stat.h>

#include <future>
#include <tuple>
#include <utility>
#include <vector>

#include "base/env.h"
#include "base/testing/temp_directory.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "store/backend/database_builder.h"
#include "store/backend/database_file.h"
#include "store/backend/lmdb_backend.h"
#include "store/backend/memory_backend.h"

namespace kvorum::backend {
namespace {

using kvorum::testing::TempDirectory;
using ::testing::HasSubstr;

using Record = std::tuple<Bucket, std::string, std::string>;

constexpr AppliedPosition kPosition = {.index = 70, .term = 4};

std::vector<Record> ContentOf(ReadView& view) {
  std::vector<Record> records;
  for (size_t i = 0; i < kBucketCount; ++i) {
    const auto bucket = static_cast<Bucket>(i);
    EXPECT_TRUE(view.Scan(bucket, "", "",
                          [&](std::string_view key, std::string_view value) {
                            records.emplace_back(bucket, key, value);
                            return true;
                          })
                    .ok());
  }
  return records;
}

/// Several tables, a large value, a long key, an empty value, bytes of every kind.
std::unique_ptr<Backend> Example() {
  std::unique_ptr<Backend> backend = MemoryBackend::Create();
  const auto put = [&](Bucket bucket, std::string_view key, const std::string& value) {
    backend->Put(bucket, key, Bytes::Copy(value));
  };
  put(Bucket::kAlarm, std::string("\0\xff", 2), "");
  for (int i = 0; i < 300; ++i) put(Bucket::kKey, std::to_string(1000 + i), std::string(i, 'v'));
  put(Bucket::kKey, "2", std::string(100'000, 'w'));
  put(Bucket::kMembers, std::string(700, 'k'), "m");
  return backend;
}

std::vector<std::string> Encode(Backend& backend, size_t usual_bytes) {
  RecordEncoder encoder(backend.NewReadView());
  std::vector<std::string> blocks;
  for (;;) {
    const absl::StatusOr<Bytes> block = encoder.Next(usual_bytes);
    EXPECT_TRUE(block.ok()) << block.status();
    if (!block.ok() || block->view().empty()) return blocks;
    blocks.emplace_back(block->view());
  }
}

std::string Joined(const std::vector<std::string>& blocks) {
  std::string stream;
  for (const std::string& block : blocks) stream += block;
  return stream;
}

/// Returns the first error, or OutOfRange if the end marker is missing.
absl::Status Decode(std::string_view stream, size_t piece_bytes, std::vector<Record>* records) {
  RecordDecoder decoder;
  for (size_t at = 0; at < stream.size(); at += piece_bytes) {
    absl::Status status = decoder.Append(stream.substr(at, piece_bytes),
                                         [&](Bucket bucket, std::string_view key, std::string_view value) {
                                           records->emplace_back(bucket, key, value);
                                           return absl::OkStatus();
                                         });
    if (!status.ok()) return status;
  }
  return decoder.ended() ? absl::OkStatus() : absl::OutOfRangeError("no end");
}

TEST(RecordStream, GivesTheSameRecordsHoweverItIsCut) {
  const auto backend = Example();
  const std::vector<Record> expected = ContentOf(*backend->NewReadView());
  for (const size_t usual_bytes : {16, 1000, 1 << 20}) {
    const std::vector<std::string> blocks = Encode(*backend, usual_bytes);
    for (const size_t piece_bytes : {1, 333, 1 << 20}) {
      std::vector<Record> records;
      EXPECT_TRUE(Decode(Joined(blocks), piece_bytes, &records).ok());
      EXPECT_EQ(records, expected);
    }
  }
  // A block ends after the record that reaches the size, or at the end of a table.
  for (const std::string& block : Encode(*backend, 1000)) EXPECT_LT(block.size(), 1000 + 100'100);
}

TEST(RecordStream, AnEmptyDatabaseHasAnEndOnly) {
  const auto backend = MemoryBackend::Create();
  std::vector<Record> records;
  const std::vector<std::string> blocks = Encode(*backend, 1000);
  EXPECT_EQ(blocks.size(), 1u);
  EXPECT_TRUE(Decode(Joined(blocks), 1, &records).ok());
  EXPECT_TRUE(records.empty());
}

TEST(RecordStream, RefusesWhatIsDamagedMissingOrOutOfOrder) {
  const auto backend = Example();
  const std::vector<std::string> blocks = Encode(*backend, 1000);
  ASSERT_GT(blocks.size(), 10u);
  const auto error = [](const std::vector<std::string>& changed) {
    std::vector<Record> records;
    return std::string(Decode(Joined(changed), 5000, &records).message());
  };
  std::vector<std::string> changed = blocks;
  changed[3].back() ^= 1;
  EXPECT_THAT(error(changed), HasSubstr("wrong checksum"));
  changed = blocks;
  changed.erase(changed.begin() + 3);
  EXPECT_THAT(error(changed), HasSubstr("records are missing"));
  changed = blocks;
  std::swap(changed[3], changed[4]);
  EXPECT_THAT(error(changed), HasSubstr("out of order"));
  changed = blocks;
  changed.push_back(blocks[0]);
  EXPECT_THAT(error(changed), HasSubstr("after the end marker"));
  changed = blocks;
  changed.pop_back();
  EXPECT_THAT(error(changed), HasSubstr("no end"));
  EXPECT_THAT(error({std::string(8, '\xff')}), HasSubstr("a block of 4294967295 bytes"));
}

class DatabaseFileTest : public ::testing::Test {
 protected:
  /// A database with the example's records, as a member receives it.
  std::string Build() {
    const std::string directory = directory_.path() + "/received";
    EXPECT_TRUE(PosixEnv().CreateDirectories(directory).ok());
    auto builder = DatabaseBuilder::Create(directory, uint64_t{1} << 30, 4096);
    EXPECT_TRUE(builder.ok());
    const auto example = Example();
    for (const auto& [bucket, key, value] : ContentOf(*example->NewReadView())) {
      EXPECT_TRUE((*builder)->Put(bucket, key, value).ok());
    }
    EXPECT_TRUE((*builder)->Finish(kPosition).ok());
    return directory + "/data.mdb";
  }
  std::unique_ptr<Backend> Open() {
    LmdbOptions options;
    options.directory = directory_.path() + "/backend";
    options.map_size_bytes = uint64_t{1} << 30;
    return std::move(OpenLmdbBackend(std::move(options))).value();
  }
  static absl::Status Replace(Backend& backend, const std::string& path, AppliedPosition position) {
    std::promise<absl::Status> done;
    backend.Replace(std::move(OpenDatabaseFile(path)).value(), position,
                    [&](absl::Status status) { done.set_value(std::move(status)); });
    return done.get_future().get();
  }
  static uint64_t InodeOf(const std::string& path) {
    struct stat file{};
    EXPECT_EQ(stat(path.c_str(), &file), 0);
    return file.st_ino;
  }
  /// Expects the example's records, and ignores the applied position.
  static void ExpectExample(ReadView& view) {
    std::vector<Record> found = ContentOf(view);
    std::erase_if(found, [](const Record& record) { return std::get<0>(record) == Bucket::kMeta; });
    EXPECT_EQ(found, ContentOf(*Example()->NewReadView()));
  }

  TempDirectory directory_;
};

TEST_F(DatabaseFileTest, IsTakenIntoUseWithoutACopy) {
  const std::string path = Build();
  ASSERT_TRUE(IsDatabaseFile(path).value());
  ExpectExample(**OpenDatabaseFile(path));
  const uint64_t inode = InodeOf(path);
  auto backend = Open();
  ASSERT_TRUE(Replace(*backend, path, kPosition).ok());
  EXPECT_EQ(InodeOf(directory_.path() + "/backend/data.mdb"), inode);
  for (int round = 0; round < 2; ++round) {
    ExpectExample(*backend->NewReadView());
    EXPECT_EQ(backend->applied().index, kPosition.index);
    ASSERT_TRUE(backend->Close().ok());
    backend = Open();
  }
  backend->Put(Bucket::kKey, "3", Bytes::Copy("more"));
  ASSERT_TRUE(backend->Close().ok());
  EXPECT_EQ(**Open()->NewReadView()->Get(Bucket::kKey, "3"), "more");
}

TEST_F(DatabaseFileTest, IsCopiedWhereItSaysAnotherPosition) {
  const std::string path = Build();
  auto backend = Open();
  ASSERT_TRUE(Replace(*backend, path, {.index = 71, .term = 4}).ok());
  EXPECT_NE(InodeOf(directory_.path() + "/backend/data.mdb"), InodeOf(path));
  EXPECT_EQ(backend->applied().index, 71u);
  ExpectExample(*backend->NewReadView());
}

TEST_F(DatabaseFileTest, OpensWhateverItsSize) {
  for (int records = 0; records < 400; records += 1 + records / 20) {
    const std::string directory = directory_.path() + "/" + std::to_string(records);
    ASSERT_TRUE(PosixEnv().CreateDirectories(directory).ok());
    auto builder = DatabaseBuilder::Create(directory, uint64_t{1} << 30, 50'000);
    ASSERT_TRUE(builder.ok());
    for (int i = 0; i < records; ++i) {
      ASSERT_TRUE(
          (*builder)->Put(Bucket::kKey, std::to_string(1000 + i), std::string(i * 97 % 17'000, 'v')).ok());
    }
    ASSERT_TRUE((*builder)->Finish(kPosition).ok());
    const auto view = OpenDatabaseFile(directory + "/data.mdb");
    ASSERT_TRUE(view.ok()) << records << ": " << view.status();
    EXPECT_EQ(ContentOf(**view).size(), records + 2u);
  }
}

TEST_F(DatabaseFileTest, IsRefusedWhereItIsCutOffOrNone) {
  const std::string path = Build();
  ASSERT_EQ(truncate(path.c_str(), 40960), 0);
  EXPECT_THAT(OpenDatabaseFile(path).status().message(), HasSubstr("truncated"));
  ASSERT_EQ(truncate(path.c_str(), 10), 0);
  EXPECT_FALSE(IsDatabaseFile(path).value());
  EXPECT_TRUE(absl::IsNotFound(IsDatabaseFile(path + ".none").status()));
}

}  // namespace
}  // namespace kvorum::backend
