#include "wal/scrub.h"

#include "base/random.h"
#include "base/testing/fault_env.h"
#include "gtest/gtest.h"
#include "wal/segments.h"
#include "wal/wal.h"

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
  Scrub running(&env, "/d/wal");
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
    Scrub scrub(&env, "/d/wal");
    ASSERT_EQ(RunRound(scrub, random.Below(3000)), absl::OkStatus());
    env.Flip(path, offset, mask);
    found += RunRound(scrub, random.Below(3000)).ok() ? 0 : 1;
    refused += ReadOnly("/d/wal", {}, options).ok() ? 0 : 1;
    env.Flip(path, offset, mask);
  }
  // It does not look at the types of records, which have no checksum.
  EXPECT_GE(found, refused - kFlips / 50);
  EXPECT_GT(found, kFlips * 9 / 10);
}

}  // namespace
}  // namespace kvorum::wal
