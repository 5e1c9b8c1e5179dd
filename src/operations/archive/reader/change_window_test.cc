#include "operations/archive/reader/change_window.h"

#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace kvorum::archive {
namespace {

using Revisions = std::vector<int64_t>;

/// Records the picked revisions. A gap is recorded as the negative of its last revision.
class Picker {
 public:
  Picker(Goal first, Goal last)
      : window_({.first = first,
                 .last = last,
                 .now_seconds = 1000,
                 .on_change = [this](const Change& change) { return Record(change.revision); },
                 .on_gap = [this](int64_t revision, int64_t) { return Record(-revision); }}) {}

  /// `times` has the time of `compact_revision`, and then one for each later revision.
  Picker& Read(int64_t compact_revision, const std::vector<int64_t>& times) {
    EXPECT_TRUE(window_.Begin(compact_revision, times[0]).ok());
    for (size_t i = 1; i < times.size(); ++i) {
      const int64_t revision = compact_revision + static_cast<int64_t>(i);
      if (!window_.Enter(revision, times[i])) continue;
      EXPECT_TRUE(window_.Add({.revision = revision}).ok());
    }
    return *this;
  }
  Revisions Finish() {
    EXPECT_TRUE(window_.Finish().ok());
    return picked_;
  }

 private:
  absl::Status Record(int64_t revision) {
    picked_.push_back(revision);
    return absl::OkStatus();
  }

  Revisions picked_;
  ChangeWindow window_;
};

Revisions From10To20(const std::vector<int64_t>& times) {
  return Picker({.unix_seconds = 10}, {.unix_seconds = 20}).Read(1, times).Finish();
}

TEST(ChangeWindow, IncludesBothSeconds) { EXPECT_EQ(From10To20({0, 9, 10, 20, 21}), (Revisions{3, 4})); }

TEST(ChangeWindow, PicksUnknownTimesUnlessTheirNeighboursAreOutside) {
  EXPECT_EQ(From10To20({0, 0, 9, 0, 15, 0, 21, 0}), (Revisions{4, 5, 6}));
  EXPECT_EQ(From10To20({0, 9, 0, 21}), (Revisions{3}));
  EXPECT_EQ(From10To20({0, 0, 0}), (Revisions{2, 3}));
  EXPECT_EQ(From10To20({0, 15, 99'999, 16}), (Revisions{2, 3, 4})) << "a clock in the future";
}

TEST(ChangeWindow, JoinsHistoriesWithoutRepeatingAChange) {
  EXPECT_EQ(
      Picker({.revision = 3}, {.revision = 6}).Read(1, {1, 1, 1, 1}).Read(2, {1, 1, 1, 1, 1, 1}).Finish(),
      (Revisions{3, 4, 5, 6}));
}

TEST(ChangeWindow, ReportsOnlyGapsThatMayHideAWantedChange) {
  EXPECT_EQ(Picker({.revision = 3}, {}).Read(2, {1, 1}).Read(5, {1, 1}).Finish(), (Revisions{3, -5, 6}));
  EXPECT_EQ(Picker({.unix_seconds = 10}, {}).Read(5, {9, 10}).Finish(), (Revisions{6}));
  EXPECT_EQ(Picker({.unix_seconds = 10}, {}).Read(5, {10, 10}).Finish(), (Revisions{-5, 6}));
  EXPECT_EQ(Picker({.unix_seconds = 10}, {}).Read(5, {0, 10}).Finish(), (Revisions{-5, 6}));
}

}  // namespace
}  // namespace kvorum::archive
