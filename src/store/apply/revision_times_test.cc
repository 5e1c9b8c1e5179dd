#include "store/apply/revision_times.h"

#include <gtest/gtest.h>
#include <rapidcheck/gtest.h>

#include "proto/raft_internal.pb.h"
#include "store/apply/entry_view.h"
#include "store/backend/memory_backend.h"

namespace kvorum::apply {
namespace {

constexpr int64_t kNow = 1'000'000;

/// The revision at `time`, or 0 on an error. `times` are the times of revisions 2, 3 and so on.
int64_t At(const std::vector<int64_t>& times, int64_t time, int64_t now = kNow) {
  std::vector<Stamp> stamps;
  for (const int64_t second : times)
    stamps.push_back({.from = std::ssize(stamps) + 2, .unix_seconds = second});
  return std::min(RevisionAt(stamps, time, now).value_or(0), std::ssize(times) + 1);
}

TEST(FindTime, RefusesWhatIsNotKnown) {
  const std::vector<int64_t> times = {100, 110, 0, 130};
  EXPECT_EQ(At(times, 99), 0);
  EXPECT_EQ(At(times, 109), 2);
  EXPECT_EQ(At(times, 110), 0);
  EXPECT_EQ(At(times, 129), 0);
  EXPECT_EQ(At(times, 130), 5);
}

TEST(FindTime, RecoversFromAClockThatWasAhead) {
  const std::vector<int64_t> times = {100, 90'000, 102, 105};
  for (const int64_t now : {int64_t{110}, kNow}) {
    EXPECT_EQ(At(times, 101, now), 0);
    EXPECT_EQ(At(times, 103, now), 4);
    EXPECT_EQ(At(times, 106, now), 5);
  }
}

TEST(FindTime, RecoversFromAClockThatWasBehind) {
  const std::vector<int64_t> times = {100, 110, 120, 5, 6, 130};
  EXPECT_EQ(At(times, 50), 0);
  EXPECT_EQ(At(times, 115), 3);
  EXPECT_EQ(At(times, 125), 0);
  EXPECT_EQ(At(times, 130), 7);
}

TEST(FindTime, RefusesTimesThatTheClockHasShownTwice) {
  const std::vector<int64_t> times = {10, 20, 100, 150, 200, 99, 150, 199, 300};
  EXPECT_EQ(At(times, 15), 2);
  EXPECT_EQ(At(times, 160), 0);
  EXPECT_EQ(At(times, 300), 10);
}

RC_GTEST_PROP(FindTime, AnswersOnlyBetweenAnEarlierAndALaterTime, ()) {
  const auto times = *rc::gen::container<std::vector<int64_t>>(rc::gen::inRange<int64_t>(0, 30));
  const int64_t time = *rc::gen::inRange<int64_t>(1, 30);
  const int64_t revision = At(times, time);
  const bool is_steady = std::ranges::is_sorted(times) && !times.empty() && times[0] != 0 && times[0] <= time;
  RC_ASSERT(revision != 0 || !is_steady);
  if (revision == 0) return;
  const auto last = static_cast<size_t>(revision - 2);
  RC_ASSERT(times[last] != 0 && times[last] <= time);
  if (last + 1 < times.size()) RC_ASSERT(times[last + 1] > time);
}

TEST(Stamp, IsPassedOverByEveryDecoder) {
  const Bytes plain = BuildEntry(RequestKind::kPut, "\x0a\x01k", RequestId(7), {});
  const Bytes stamped = Stamped(plain, 1'800'000'000);
  EXPECT_EQ(StampOf(plain.view()), std::nullopt);
  EXPECT_EQ(StampOf(stamped.view()), 1'800'000'000);
  EXPECT_EQ(ParseEntry(stamped.view()).value_or(EntryView()).id, RequestId(7));
  etcdserverpb::InternalRaftRequest request;
  ASSERT_TRUE(request.ParseFromString(std::string(stamped.view())));
  EXPECT_EQ(request.put().key(), "k");
  const Bytes v2 = Stamped(BuildLegacyPut("/a", "b", RequestId(8)), 1);
  EXPECT_EQ(V2RequestOf(v2.view(), ParseEntry(v2.view())).value_or(v2store::RequestView()).path, "/a");
}

class RevisionTimesTest : public ::testing::Test {
 protected:
  /// An entry that makes a revision; without a stamp if `second` is 0. `by`: null for etcd.
  void Apply(RevisionTimes* by, uint64_t term, int64_t second) {
    const Bytes data = Bytes::Copy("request");
    const raft::Entry entry{.term = raft::Term(term),
                            .index = raft::Index(++index_),
                            .data = second == 0 ? data : Stamped(data, second)};
    log_.Append({entry});
    backend_->BeginEntry();
    if (by != nullptr) by->Note(entry, revision() - 1, revision());
    backend_->EndEntry({.index = index_, .term = term});
  }
  int64_t revision() const { return static_cast<int64_t>(index_) + 1; }
  std::vector<Stamp> Loaded() {
    RevisionTimes again(backend_.get());
    EXPECT_TRUE(again.Load(revision(), &log_).ok());
    return again.stamps();
  }

  const std::unique_ptr<backend::MemoryBackend> backend_ = backend::MemoryBackend::Create();
  RevisionTimes times_{backend_.get()};
  raft::MemoryStorage log_;
  uint64_t index_ = 0;
};

TEST_F(RevisionTimesTest, AStampHoldsUntilTheNextOneOrTheEndOfItsTerm) {
  Apply(&times_, 1, 100);
  Apply(&times_, 1, 0);
  Apply(&times_, 2, 0);
  Apply(&times_, 3, 200);
  Apply(&times_, 3, 0);
  EXPECT_EQ(times_.stamps(), (std::vector<Stamp>{{2, 100}, {4, 0}, {5, 200}}));
  EXPECT_EQ(Loaded(), times_.stamps());
  times_.ForgetBefore(6);
  EXPECT_EQ(Loaded(), (std::vector<Stamp>{{5, 200}}));
  EXPECT_EQ(times_.TimeOf(4), std::nullopt);
  EXPECT_EQ(times_.TimeOf(6), 200);
}

TEST_F(RevisionTimesTest, KnowsNoTimeOfWhatAnotherProgramHasApplied) {
  Apply(&times_, 1, 100);
  Apply(nullptr, 1, 150);
  EXPECT_EQ(Loaded(), (std::vector<Stamp>{{2, 100}, {2, 0}}));
}

TEST_F(RevisionTimesTest, KnowsWhatARestoredClusterHadSinceItWentOn) {
  Apply(&times_, 1, 100);
  times_.Interrupt(revision());
  times_.Note({.term = raft::Term(2), .index = raft::Index(2), .data = Stamped(Bytes::Copy("no write"), 200)},
              2, 2);
  times_.Note({.term = raft::Term(2), .index = raft::Index(3), .data = Stamped(Bytes::Copy("write"), 300)}, 2,
              3);
  EXPECT_TRUE(absl::IsOutOfRange(times_.RevisionAt(150, kNow).status()));
  EXPECT_EQ(*times_.RevisionAt(250, kNow), 2);
  EXPECT_EQ(times_.TimeOf(3), 300);
}

TEST_F(RevisionTimesTest, ASealSaysHowFarTheLastStampHolds) {
  Apply(&times_, 1, 100);
  Apply(&times_, 1, 0);
  times_.Seal(revision());
  Apply(nullptr, 2, 0);
  EXPECT_EQ(Loaded(), (std::vector<Stamp>{{2, 100}, {4, 0}}));
}

}  // namespace
}  // namespace kvorum::apply
