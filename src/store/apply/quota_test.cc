#include "store/apply/quota.h"

#include <memory>
#include <string>

#include "gtest/gtest.h"
#include "store/backend/memory_backend.h"

namespace kvorum::apply {
namespace {

constexpr int64_t kLimitBytes = 1 << 20;

class CompactingFollower : public ::testing::Test {
 protected:
  void Write(size_t bytes) {
    backend_->Put(backend::Bucket::kKey, "k", Bytes::Copy(std::string(bytes, 'v')));
  }

  const std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
  AlarmStore alarms_{backend_.get()};
  int raised_ = 0;
  Quota quota_{kLimitBytes, MemberId(1), backend_.get(), &alarms_, [this] { ++raised_; }};
};

TEST_F(CompactingFollower, ExceedsTheQuotaByABoundedAmount) {
  quota_.AwaitCompaction(true);
  EXPECT_TRUE(quota_.Fits(PlainBytes(Quota::Stretched(kLimitBytes) - kLimitBytes)));
  EXPECT_EQ(raised_, 0);
  EXPECT_FALSE(quota_.Fits(PlainBytes(Quota::Stretched(kLimitBytes))));
  EXPECT_EQ(raised_, 1);
}

TEST_F(CompactingFollower, OutlivesAnAlarmThatOnlyCompactedHistoryHasCaused) {
  quota_.AwaitCompaction(true);
  quota_.EnforceAlone();
  Write(2 * kLimitBytes);
  EXPECT_FALSE(quota_.Fits(PlainBytes(1)));
  Write(1);
  EXPECT_FALSE(quota_.HasOutlivedAlarm());
  quota_.AwaitCompaction(false);
  EXPECT_TRUE(quota_.HasOutlivedAlarm());

  // As in etcd, only an operator disarms an alarm that writes have caused.
  quota_.RaiseEnded();
  EXPECT_FALSE(quota_.Fits(PlainBytes(kLimitBytes)));
  EXPECT_FALSE(quota_.HasOutlivedAlarm());
}

TEST_F(CompactingFollower, KeepsItsLargerFileButNotTheLargerQuota) {
  constexpr int64_t kOverTheFileLimit = 20 << 20;
  quota_.AwaitCompaction(true);
  Write(kOverTheFileLimit);
  Write(1);
  ASSERT_GE(backend_->sizes().file_bytes, kOverTheFileLimit);
  quota_.AwaitCompaction(false);
  EXPECT_TRUE(quota_.Fits(PlainBytes(1)));
  EXPECT_FALSE(quota_.Fits(PlainBytes(kLimitBytes)));
}

}  // namespace
}  // namespace kvorum::apply
