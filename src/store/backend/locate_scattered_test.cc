#include <future>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "base/testing/temp_directory.h"
#include "fmt/format.h"
#include "gtest/gtest.h"
#include "store/backend/lmdb_backend.h"

namespace kvorum::backend {
namespace {

class LocateScattered : public ::testing::TestWithParam<int> {
 protected:
  /// Long keys make a deep tree from few records. Every 97th is too long for LMDB.
  static std::string KeyOf(uint64_t number) {
    return fmt::format("{:06}", number) + std::string(number % 97 == 1 ? 600 : number % 300, 'k');
  }
  /// Some values are empty, and some need pages of their own.
  void PutEveryOther(int begin, int end) {
    for (int number = begin; number < end; number += 2) {
      const std::string value(random_.Below(random_.OneIn(1, 10) ? 9000 : 3), 'v');
      backend_->Put(Bucket::kKey, KeyOf(number), Bytes::Copy(value));
    }
  }
  absl::Status Commit() {
    std::promise<absl::Status> done;
    backend_->Commit([&done](absl::Status status) { done.set_value(std::move(status)); });
    return done.get_future().get();
  }

  Random random_{1};
  const kvorum::testing::TempDirectory directory_;
  const std::unique_ptr<Backend> backend_ = OpenLmdbBackend({.directory = directory_.path(),
                                                             .batch_interval = std::chrono::hours(1),
                                                             .map_size_bytes = uint64_t{1} << 30})
                                                .value();
};

TEST_P(LocateScattered, AgreesWithLocateOnStoredBufferedAndMissingKeys) {
  const int stored = GetParam();
  PutEveryOther(1, stored);
  ASSERT_EQ(Commit(), absl::OkStatus());
  PutEveryOther(stored + 1, stored + 20);
  for (int number = 3; number < stored; number += 50) backend_->Delete(Bucket::kKey, KeyOf(number));
  const std::unique_ptr<ReadView> view = backend_->NewReadView();
  for (size_t count = 0; count < 100; ++count) {
    std::vector<std::string> names(count);
    for (std::string& name : names) name = KeyOf(random_.Below(stored + 30));
    const std::vector<std::string_view> keys(names.begin(), names.end());
    std::vector<std::optional<Located>> records(count, Located{.value = "left over"});
    ASSERT_EQ(view->LocateScattered(keys, records), absl::OkStatus());
    for (size_t i = 0; i < count; ++i) {
      const std::optional<Located> expected = view->Locate(Bucket::kKey, keys[i]).value();
      ASSERT_EQ(records[i].has_value(), expected.has_value()) << keys[i];
      if (!expected) continue;
      EXPECT_EQ(records[i]->value, expected->value);
      ASSERT_EQ(records[i]->checked, expected->checked);
      EXPECT_TRUE(expected->checked || view->Check(Bucket::kKey, keys[i], records[i]->value).ok());
    }
  }
}

INSTANTIATE_TEST_SUITE_P(TreesOfEachDepth, LocateScattered, ::testing::Values(0, 10, 200, 6000));

}  // namespace
}  // namespace kvorum::backend
