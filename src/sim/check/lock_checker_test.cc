#include "sim/check/lock_checker.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "sim/check/testing/story.h"

namespace kvorum::sim {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

/// Client 1 holds the lock from revision 2 until the deletion at revision 4. Client 2 waits from revision 3.
class LockChecker : public ::testing::Test {
 protected:
  LockChecker() {
    story_.Do(testing::Put("l/1", "1.1"));
    story_.Do(testing::Put("l/2", "2.1"));
    story_.Do(testing::Delete("l/1"));
    story_.history.locks = {{.client = 1, .name = "l", .key = "l/1", .key_revision = 2, .revision = 2}};
  }

  Violations CheckWhenHeldFrom(int64_t revision) {
    story_.history.locks.push_back(
        {.client = 2, .name = "l", .key = "l/2", .key_revision = 3, .revision = revision});
    Violations none;
    return CheckLocks(story_.history, KvModel(story_.history.revisions, &none), verdict_);
  }

  testing::Story story_;
  KvVerdict verdict_;
};

TEST_F(LockChecker, FindsNothingWhereOneFollowsTheOther) { EXPECT_THAT(CheckWhenHeldFrom(4), IsEmpty()); }

TEST_F(LockChecker, FindsTwoHolders) {
  EXPECT_THAT(CheckWhenHeldFrom(3), ElementsAre(HasSubstr("2 holds l from revision 3 on, and 1 does so")));
}

TEST_F(LockChecker, FindsAKeyThatIsTakenFromItsHolder) {
  verdict_.makers = {0, 1, 2};
  EXPECT_THAT(CheckWhenHeldFrom(4), ElementsAre(HasSubstr("a request takes l/1 away at revision 4")));
}

TEST_F(LockChecker, FindsAHolderWithoutAKey) {
  story_.Do(testing::Delete("l/2"));
  EXPECT_THAT(CheckWhenHeldFrom(5), ElementsAre(HasSubstr("at which l/2 is not there")));
}

}  // namespace
}  // namespace kvorum::sim
