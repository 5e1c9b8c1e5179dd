#include "consensus/wal/scrub.h"

#include "base/random.h"
#include "base/testing/fault_env.h"
#include "consensus/wal/segments.h"
#include "consensus/wal/testing.h"
#include "gtest/gtest.h"

namespace kvorum::wal {
namespace {

absl::Status RunRound(Scrub& scrub, size_t step_bytes) {
  absl::StatusOr<bool> more = true;
  while (more.value_or(false)) more = scrub.Step(step_bytes);
  return more.status();
}

TEST(Scrub, FindsWhatAStartWouldRefuseAndNothingElse) {
  kvorum::testing::FaultEnv env;
  const Options options{.env = &env, .segment_size_bytes = 16 << 10};
  ASSERT_TRUE(env.CreateDirectories("/d", 0700).ok());
  const std::unique_ptr<Wal> wal = *Wal::Create("/d/wal", {.node_id = 1, .cluster_id = 2}, options);
  Random random(1);
  Scrub running(&env, "/d/wal", [] { return Scrub::Needed(); });
  for (uint64_t index = 1; index <= 60; ++index) {
    const raft::Entry entry{
        .term = raft::Term(1),
        .index = raft::Index(index),
        .data = Bytes::Copy(std::string(random.Below(random.OneIn(1, 8) ? 6000 : 300), 'x'))};
    const Batch batch{.hard_state = {.term = raft::Term(1)}, .entries = std::span(&entry, 1)};
    ASSERT_TRUE(wal->Save(std::span(&batch, 1)).ok());
    ASSERT_EQ(running.Step(700).status(), absl::OkStatus());
  }
  const std::vector<Segment> segments = *ListSegments(env, "/d/wal", NullLogger());
  ASSERT_GT(segments.size(), 1u);
  int found = 0;
  constexpr int kFlips = 400;
  int refused = 0;
  for (int i = 0; i < kFlips; ++i) {
    const std::string path = PathOf("/d/wal", segments[random.Below(segments.size())].name);
    const uint64_t offset = random.Below(env.Get(path).find_last_not_of('\0'));
    const auto mask = static_cast<uint8_t>(1 << random.Below(8));
    Scrub scrub(&env, "/d/wal", [] { return Scrub::Needed(); });
    ASSERT_EQ(RunRound(scrub, random.Below(3000)), absl::OkStatus());
    env.Flip(path, offset, mask);
    found += RunRound(scrub, random.Below(3000)).ok() ? 0 : 1;
    refused += ReadOnly("/d/wal", {}, options).ok() ? 0 : 1;
    env.Flip(path, offset, mask);
  }
  // The scrub ignores the types of records, which have no checksum.
  EXPECT_GE(found, refused - kFlips / 50);
  EXPECT_GT(found, kFlips * 9 / 10);
}

class WalHarm : public WalFixture {
 protected:
  absl::Status Scrubbed(uint64_t snapshot, uint64_t synced) {
    Scrub scrub(&env_, "wal", [=] { return Scrub::Needed{raft::Index(snapshot), raft::Index(synced)}; });
    return RunRound(scrub, 64 << 10);
  }
};

TEST_F(WalHarm, AHoleIsNoTornEnd) {
  Create();
  SaveMany(1, 100, 300);
  const std::string path = "wal/" + Files().front();
  const std::string intact = env_.Get(path);
  EXPECT_EQ(Scrubbed(0, 100), absl::OkStatus());
  for (const size_t size : {512, 4096}) {
    for (size_t at = 0; at + size + 400 < intact.find_last_not_of('\0'); at += size) {
      env_.Put(path, std::string(intact).replace(at, size, size, '\0'));
      EXPECT_TRUE(absl::IsDataLoss(ReadOnly("wal", {}, options_).status())) << at;
      EXPECT_TRUE(absl::IsDataLoss(Scrubbed(0, 100))) << at;
    }
  }
}

TEST_F(WalHarm, ALogInsideATornValueIsNoSyncMark) {
  Create();
  SaveMany(1, 3, 10);
  const std::string path = "wal/" + Files().front();
  std::string value;
  for (int shift = 0; shift < 8; ++shift) value += env_.Get(path).substr(0, 401);
  ASSERT_TRUE(Save({}, {MakeEntry(1, 4, value + std::string(5000, 'v'))}).ok());
  env_.Put(path, env_.Get(path).replace(4096, 8192, 8192, '\0'));
  EXPECT_EQ(ReadOnly("wal", {}, options_).value().entries.size(), 3u);
}

TEST_F(WalHarm, AHoleOfMegabytesIsFound) {
  options_.segment_size_bytes = 8 << 20;
  Create();
  SaveMany(1, 5, 1 << 20);
  const std::string path = "wal/" + Files().front();
  env_.Put(path, env_.Get(path).replace(0, 3 << 20, 3 << 20, '\0'));
  EXPECT_TRUE(absl::IsDataLoss(ReadOnly("wal", {}, options_).status()));
}

TEST_F(WalHarm, CountsOnlyInSegmentsThatAreNeeded) {
  options_.segment_size_bytes = 4096;
  Create();
  SaveMany(1, 30, 300);
  ASSERT_TRUE(wal_->SaveSnapshot(Snap(30, 1)).ok());
  const std::vector<std::string> before = Files();
  SaveMany(31, 60, 300);
  const auto start = [this] {
    const auto snapshots = ValidSnapshots("wal", options_);
    return snapshots.ok() && !snapshots->empty() &&
           ReadOnly("wal", snapshots->back(), options_).value_or(Recovered()).entries.size() == 30;
  };
  for (const std::string& name : Files()) {
    const std::string intact = env_.Get("wal/" + name);
    for (const std::string& corrupt :
         {std::string(), intact.substr(0, 200), std::string(intact).replace(200, 4, "harm")}) {
      corrupt.empty() ? env_.RemoveFile("wal/" + name).IgnoreError() : env_.Put("wal/" + name, corrupt);
      EXPECT_EQ(start(), name < before.back()) << name;
      EXPECT_EQ(Scrubbed(30, 60).ok(), name < before.back()) << name;
    }
    env_.Put("wal/" + name, intact);
  }
}

}  // namespace
}  // namespace kvorum::wal
