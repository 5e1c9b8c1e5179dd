#include "store/backend/summaries.h"

#include <future>
#include <map>
#include <memory>
#include <string>

#include "base/env.h"
#include "base/random.h"
#include "base/testing/temp_directory.h"
#include "base/wire.h"
#include "gtest/gtest.h"
#include "store/backend/backend_format.h"
#include "store/backend/lmdb_backend.h"
#include "store/backend/lmdb_env.h"

namespace kvorum::backend {
namespace {

class Summaries : public ::testing::Test {
 protected:
  using Records = std::map<std::string, std::string>;

  void SetUp() override { Reopen(); }

  /// Encodes a record as mvcc/ does, with the lease after the value.
  static std::string KeyValue(const std::string& key, const std::string& value = "") {
    std::string record;
    wire::AppendBytes(record, 1, key);
    wire::AppendUint(record, 4, 7);
    if (!value.empty()) wire::AppendBytes(record, kValueField, value);
    wire::AppendUint(record, 6, 99);
    return record;
  }

  Backend& backend() { return *backend_; }
  void Put(const std::string& key, const std::string& record) {
    backend_->Put(Bucket::kKey, key, Bytes::Copy(record));
  }
  void Reopen() {
    backend_.reset();
    backend_ = OpenLmdbBackend({.directory = directory_.path(), .map_size_bytes = 256 << 20}).value();
  }
  /// Changes a byte in each occurrence of `text` in the file.
  void Corrupt(const std::string& text) {
    backend_.reset();
    const std::string path = directory_.path() + "/data.mdb";
    std::string file = PosixEnv().ReadFile(path).value();
    ASSERT_NE(file.find(text), std::string::npos);
    for (size_t at = 0; (at = file.find(text, at)) != std::string::npos;) file[at + text.size() - 1] ^= 1;
    ASSERT_TRUE(PosixEnv().OpenForWriting(path, Env::Create::kNever).value()->Append(file).ok());
    Reopen();
  }
  Records Scanned() {
    Records found;
    const auto keep = [&](std::string_view key, std::string_view value) {
      return found.emplace(key, value).second;
    };
    EXPECT_EQ(backend_->NewReadView()->ScanSummaries("", keep), absl::OkStatus());
    return found;
  }

 private:
  kvorum::testing::TempDirectory directory_;
  std::unique_ptr<Backend> backend_;
};

TEST_F(Summaries, FollowPutsDeletionsAndDefragmentation) {
  Random random(2379);
  Records expected;
  for (int step = 1; step <= 2000; ++step) {
    const std::string key = std::to_string(random.Below(500));
    const std::string name = std::to_string(step);
    // Pairs of a record and the expected scan result. The first and the last record have the same size.
    const std::string large = KeyValue(name, std::string(20'000, 'v'));
    const std::string small = KeyValue(name, "v");
    const std::string long_name = KeyValue(std::string(3000, 'n'), "v");
    const std::string malformed(large.size(), '\xff');
    const std::vector<std::pair<std::string, std::string>> choices = {
        {large, KeyValue(name)}, {small, small}, {long_name, long_name}, {malformed, malformed}};
    if (const size_t choice = random.Below(choices.size() + 1); choice < choices.size()) {
      Put(key, choices[choice].first);
      expected[key] = choices[choice].second;
    } else {
      backend().Delete(Bucket::kKey, key);
      expected.erase(key);
    }
    if (step % 200 != 0) continue;
    if (step % 600 == 0) {
      std::promise<absl::Status> done;
      backend().Defragment([&](absl::Status status) { done.set_value(std::move(status)); });
      ASSERT_TRUE(done.get_future().get().ok());
    }
    Reopen();
    ASSERT_TRUE(Scanned() == expected) << "step " << step;
  }
}

TEST_F(Summaries, GoWithTheirRecords) {
  const testing::TempDirectory directory;
  ASSERT_TRUE(LmdbEnv::Create(directory.path()).ok());
  const auto env = LmdbEnv::Open(directory.path(), 16 << 20, Durability::kOnSync).value();
  const Table keys = env->TableOf(env->BeginWrite().value(), Bucket::kKey);
  for (size_t bytes = kSummarizedBytes - 20; bytes < kSummarizedBytes + 20; ++bytes) {
    const std::string record = KeyValue("name", std::string(bytes, 'v'));
    EXPECT_TRUE(PutRecord(keys, "key", record, Place::kAnywhere).ok());
    EXPECT_EQ(FindSummary(keys, "key", record.size()).has_value(), record.size() >= kSummarizedBytes);
    EXPECT_TRUE(DeleteRecord(keys, "key").ok());
    EXPECT_FALSE(FindSummary(keys, "key", record.size()));
  }
  mdb_txn_abort(keys.txn);
}

TEST_F(Summaries, IncludeWhatIsNotCommitted) {
  backend().BeginEntry();
  Put("a", KeyValue("name", "v"));
  EXPECT_EQ(Scanned(), (Records{{"a", KeyValue("name", "v")}}));
  backend().EndEntry({.index = 1, .term = 1});
}

TEST_F(Summaries, LeaveTheValueToWhoeverUsesIt) {
  Put("a", KeyValue("name", std::string(9000, 'v') + "its end"));
  Corrupt("its end");
  EXPECT_EQ(Scanned(), (Records{{"a", KeyValue("name")}}));
  const auto view = backend().NewReadView();
  const Located located = view->Locate(Bucket::kKey, "a").value().value();
  EXPECT_FALSE(located.checked);
  EXPECT_TRUE(absl::IsDataLoss(view->Check(Bucket::kKey, "a", located.value)));
  EXPECT_TRUE(absl::IsDataLoss(backend().NewReadView()->Get(Bucket::kKey, "a").status()));
}

TEST_F(Summaries, GiveWayToTheRecordWhereTheyAreDamaged) {
  const std::string record = KeyValue("name", std::string(9000, 'v'));
  Put("a", record);
  Corrupt(KeyValue("name"));
  EXPECT_EQ(Scanned(), (Records{{"a", record}}));
}

TEST_F(Summaries, TakeNothingOfTheQuota) {
  constexpr int64_t kCount = 1000;
  constexpr int64_t kPage = 4096;
  for (int i = 0; i < kCount; ++i)
    Put(std::to_string(kCount + i), KeyValue(std::string(400, 'n'), std::string(3000, 'v')));
  Reopen();
  const Sizes filled = backend().sizes();
  EXPECT_GT(filled.file_bytes - kCount * kPage, kCount * 400);
  EXPECT_LT(filled.in_use_bytes, (kCount + 20) * kPage);
  for (int i = 0; i < kCount; ++i) backend().Delete(Bucket::kKey, std::to_string(kCount + i));
  Reopen();
  EXPECT_LT(backend().sizes().in_use_bytes, kPage);
}

}  // namespace
}  // namespace kvorum::backend
