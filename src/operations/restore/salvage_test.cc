#include "operations/restore/salvage.h"

#include <fstream>
#include <map>
#include <set>
#include <string>

#include "base/await_status.h"
#include "base/random.h"
#include "base/status.h"
#include "base/testing/temp_directory.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "operations/restore/point.h"
#include "store/backend/lmdb_backend.h"
#include "store/backend/lmdb_format.h"
#include "store/backend/memory_backend.h"
#include "store/cluster/cluster.h"
#include "store/mvcc/record_format.h"

namespace kvorum::restore {
namespace {

using backend::Bucket;
using Keys = std::map<std::string, std::string>;

/// Keeps the salvaged database in memory, which is much faster than a file.
class InMemory final : public DatabaseFactory {
 public:
  Made OfRecords(const Order&, absl::FunctionRef<absl::Status(backend::RecordDecoder::Take)>) override {
    return absl::UnimplementedError("");
  }
  Made OfView(const Order& order, std::unique_ptr<backend::ReadView> view) override {
    std::shared_ptr<backend::Backend> database = backend::MemoryBackend::Create();
    database->BeginEntry();
    for (size_t i = 0; i < backend::kBucketCount; ++i) {
      const auto bucket = static_cast<Bucket>(i);
      KVORUM_RETURN_IF_ERROR(view->Scan(bucket, "", "", [&](std::string_view key, std::string_view value) {
        database->Put(bucket, key, Bytes::Copy(value));
        return true;
      }));
    }
    database->EndEntry(order.position);
    return database;
  }
};

/// The parameter says whether the database is compressed.
class SalvageTest : public ::testing::TestWithParam<bool> {
 protected:
  /// Writes a history in which most keys are overwritten or deleted, in several commits.
  void SetUp() override {
    auto database = backend::OpenLmdbBackend({.directory = temp_.path(), .compression = GetParam()});
    ASSERT_TRUE(database.ok()) << database.status();
    cluster::Cluster(MemberId(1), ClusterId(1), database->get())
        .AddMember({.id = MemberId(1), .peer_urls = {"http://a"}}, cluster::Cluster::Persist::kYes);
    std::map<std::string, mvcc::Record> records;
    for (int64_t revision = 2; revision < 300; ++revision) {
      (*database)->BeginEntry();
      const std::string key = fmt::format("key{}", random_.Below(40));
      if (current_.contains(key) && random_.OneIn(1, 5)) {
        (*database)->Put(Bucket::kKey, mvcc::RevisionKey({.main = revision}, true).view(),
                         mvcc::EncodeTombstone(key));
        current_.erase(key);
        records.erase(key);
      } else {
        current_[key] = fmt::format("<{:03}>", revision) + std::string(random_.OneIn(1, 20) ? 5000 : 40, 'v');
        mvcc::Record& record =
            records.try_emplace(key, mvcc::Record{.create_revision = revision}).first->second;
        record = {key, record.create_revision, revision, record.version + 1, current_[key], LeaseId(0)};
        (*database)->Put(Bucket::kKey, mvcc::RevisionKey({.main = revision}).view(),
                         mvcc::EncodeRecord(record));
      }
      (*database)->EndEntry({.index = static_cast<uint64_t>(revision), .term = 1});
      if (revision % 100 == 0) {
        ASSERT_TRUE(AwaitStatus([&](auto done) { (*database)->Commit(done); }).ok());
      }
    }
    // The previous commit has the same keys, so that no WAL is needed if the last one is lost.
    ASSERT_TRUE(AwaitStatus([&](auto done) { (*database)->Commit(done); }).ok());
    (*database)->BeginEntry();
    (*database)->Put(Bucket::kMeta, "other", Bytes::Copy("record"));
    (*database)->EndEntry({.index = 300, .term = 1});
    ASSERT_TRUE((*database)->Close().ok());
    file_ = PosixEnv().ReadFile(temp_.path() + "/data.mdb").value_or("");
  }

  /// Makes a new `file_`, in which all keys were rewritten and compacted several times, so that pages were
  /// reused. Returns the earlier states of that file.
  std::vector<std::string> RewriteAllKeys(size_t size_variation) {
    constexpr int64_t kKeys = 96;
    constexpr int64_t kRounds = 7;
    const kvorum::testing::TempDirectory directory;
    const auto database =
        backend::OpenLmdbBackend({.directory = directory.path(), .compression = GetParam()}).value();
    current_.clear();
    std::vector<std::string> files;
    int64_t revision = 1;
    const auto commit = [&] {
      database->EndEntry({.index = files.size() + 1, .term = 1});
      EXPECT_TRUE(AwaitStatus([&](auto done) { database->Commit(done); }).ok());
      files.push_back(PosixEnv().ReadFile(directory.path() + "/data.mdb").value_or(""));
    };
    for (int64_t round = 1; round <= kRounds; ++round) {
      database->BeginEntry();
      cluster::Cluster(MemberId(1), ClusterId(1), database.get())
          .AddMember({.id = MemberId(1), .peer_urls = {"http://a"}}, cluster::Cluster::Persist::kYes);
      for (int64_t i = 0; i < kKeys; ++i) {
        const std::string key = fmt::format("key{:02}", i);
        current_[key] =
            fmt::format("<{:04}>", ++revision) + std::string(200 + random_.Below(size_variation), 'v');
        database->Put(Bucket::kKey, mvcc::RevisionKey({.main = revision}).view(),
                      mvcc::EncodeRecord({key, 2 + i, revision, round, current_[key], LeaseId(0)}));
      }
      commit();
      database->BeginEntry();
      if (round > 1 && round < kRounds) {
        for (int64_t old = revision - 2 * kKeys + 1; old <= revision - kKeys; ++old)
          database->Delete(Bucket::kKey, mvcc::RevisionKey({.main = old}).view());
        database->Put(Bucket::kMeta, mvcc::kFinishedCompactKey,
                      Bytes::Copy(mvcc::RevisionKey({.main = revision}).view()));
      }
      database->Put(Bucket::kMeta, "other", Bytes::Copy("record"));
      commit();
    }
    file_ = files.back();
    return files;
  }

  struct Salvaged {
    Keys keys;
    Losses losses;

    bool NamesLoss() const { return !losses.lost_keys.empty() || losses.has_unknown_keys; }
  };
  absl::StatusOr<Salvaged> Run(const std::string& content, Uncertain uncertain = Uncertain::kLeaveOut) {
    const std::string path = temp_.path() + "/corrupt";
    std::ofstream(path, std::ios::binary) << content;
    InMemory databases;
    Salvaged result;
    const auto read = [&result](backend::Backend& database, const RebuiltPoint& reached) {
      result.losses = reached.losses;
      return database.NewReadView()->Scan(
          Bucket::kKey, "", "", [&](std::string_view, std::string_view value) {
            const mvcc::Record record = mvcc::ParseRecord(value).value_or(mvcc::Record());
            result.keys.erase(std::string(record.key));
            if (record.version > 0) result.keys.emplace(record.key, record.value);
            return true;
          });
    };
    KVORUM_RETURN_IF_ERROR(RebuildPoint({.place = path}, {.salvage = uncertain}, "",
                                        {.env = PosixEnv(), .logger = NullLogger(), .databases = databases},
                                        read));
    EXPECT_EQ(PosixEnv().ReadFile(path).value_or(""), content);
    return result;
  }

  /// Every key that was copied has its current value, and a key that is missing is accounted for.
  void CheckTruthful(const Salvaged& result) const {
    EXPECT_THAT(result.keys, ::testing::IsSubsetOf(current_));
    if (!result.NamesLoss()) {
      EXPECT_EQ(result.keys, current_);
    }
  }

  const kvorum::testing::TempDirectory temp_;
  Random random_{7};
  Keys current_;
  std::string file_;
};

TEST_P(SalvageTest, NeverGivesAnOldValueAsTheCurrentOne) {
  int complete = 0;
  int partial = 0;
  for (int round = 0; round < 600 && !HasFailure(); ++round) {
    std::string content = file_;
    size_t at = random_.Below(content.size());
    // Most bytes that matter are in the headers of the pages.
    if (random_.OneIn(1, 3)) at = at / backend::kPageBytes * backend::kPageBytes + random_.Below(160);
    const uint64_t kind = random_.Below(4);
    SCOPED_TRACE(fmt::format("corruption {} at {}", kind, at));
    if (kind < 2)
      content[at] = static_cast<char>(static_cast<uint8_t>(content[at]) ^ (1U << random_.Below(8)));
    if (kind == 2) content[at] = static_cast<char>(random_.Below(256));
    if (kind == 3) content.replace(at / 512 * 512, 512, 512, '\0');
    const absl::StatusOr<Salvaged> result = Run(content);
    if (!result.ok()) continue;
    CheckTruthful(*result);
    ++(result->NamesLoss() ? partial : complete);
  }
  EXPECT_GT(complete, 450);
  EXPECT_GT(partial, 10);
}

TEST_P(SalvageTest, NeverTrustsAStaleOrMisplacedPage) {
  constexpr size_t kPage = backend::kPageBytes;
  for (const size_t size_variation : {1U, 100U}) {
    const std::vector<std::string> earlier_files = RewriteAllKeys(size_variation);
    int partial = 0;
    for (size_t at = 2 * kPage; at < file_.size() && !HasFailure(); at += kPage) {
      std::set<std::string> pages = {file_.substr(random_.Below(file_.size() / kPage) * kPage, kPage)};
      for (const std::string& earlier : earlier_files) {
        if (at < earlier.size()) pages.insert(earlier.substr(at, kPage));
      }
      pages.erase(file_.substr(at, kPage));
      for (const std::string& page : pages) {
        SCOPED_TRACE(fmt::format("page {}, sizes vary by {}", at / kPage, size_variation));
        const absl::StatusOr<Salvaged> result = Run(std::string(file_).replace(at, kPage, page));
        if (!result.ok()) continue;
        CheckTruthful(*result);
        partial += result->NamesLoss() ? 1 : 0;
      }
    }
    EXPECT_GT(partial, 5);
  }
}

TEST_P(SalvageTest, NamesTheKeyOfACorruptValue) {
  for (const auto& [key, value] : current_) {
    if (value.size() > 100) continue;  // may be compressed
    std::string content = file_;
    for (size_t at = 0; (at = content.find(value, at)) != std::string::npos;) content.replace(at, 3, "###");
    const absl::StatusOr<Salvaged> result = Run(content);
    ASSERT_TRUE(result.ok()) << result.status();
    EXPECT_THAT(result->losses.lost_keys, ::testing::ElementsAre(key));
    EXPECT_EQ(result->keys.size(), current_.size() - 1);
    CheckTruthful(*result);
  }
}

TEST_P(SalvageTest, DoesNotTakeAZeroedTableForAnEmptyOne) {
  // The record of the table "key" has 48 bytes, and ends with the count and the root.
  const std::string head("\x30\0\0\0\2\0\3\0key", 11);
  std::string content = file_;
  for (size_t at = 0; (at = content.find(head, at)) != std::string::npos; ++at)
    content.replace(at + head.size() + 32, 16, 16, '\0');
  EXPECT_EQ(Run(content).status(), absl::FailedPreconditionError("no key is intact"));
}

TEST_P(SalvageTest, FindsTheLeavesOfALostBranchPage) {
  std::string content = file_;
  for (size_t at = 0; at < content.size(); at += backend::kPageBytes) {
    const auto head =
        backend::lmdb::Load<backend::lmdb::PageHead>(content, at).value_or(backend::lmdb::PageHead{});
    if (head.flags == backend::lmdb::kBranchPage) content.replace(at, 512, 512, '\0');
  }
  ASSERT_NE(content, file_);
  const absl::StatusOr<Salvaged> result = Run(content);
  ASSERT_TRUE(result.ok()) << result.status();
  EXPECT_EQ(result->keys, current_);
  EXPECT_FALSE(result->NamesLoss());
}

TEST_P(SalvageTest, KeepsUncertainKeysOnlyOnRequest) {
  std::string content = file_;
  // The middle one of the current values that are too short to be compressed.
  std::vector<std::string> values;
  for (const auto& [key, value] : current_) {
    if (value.size() < 100) values.push_back(value);
  }
  std::ranges::sort(values);
  for (size_t at = 0; (at = content.find(values[values.size() / 2], at)) != std::string::npos;)
    content.replace(at - 16, 24, 24, '\0');
  const absl::StatusOr<Salvaged> strict = Run(content);
  const absl::StatusOr<Salvaged> generous = Run(content, Uncertain::kKeep);
  ASSERT_TRUE(strict.ok() && generous.ok());
  CheckTruthful(*strict);
  EXPECT_FALSE(strict->losses.uncertain_keys.empty());
  EXPECT_EQ(generous->keys.size(), strict->keys.size() + strict->losses.uncertain_keys.size());
}

INSTANTIATE_TEST_SUITE_P(Compression, SalvageTest, ::testing::Bool());

}  // namespace
}  // namespace kvorum::restore
