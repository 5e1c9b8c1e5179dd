#include "store/auth/passwords.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/synchronization/notification.h"
#include "base/thread_executor.h"
#include "store/auth/bcrypt.h"

namespace kvorum::auth {
namespace {

using ::testing::Each;
using ::testing::StartsWith;

/// Runs its tasks when it is told to.
class HeldExecutor final : public Executor {
 public:
  void Post(Task task) override {
    absl::MutexLock lock(&mutex_);
    tasks_.push_back(std::move(task));
  }
  TimerId PostAt(MonotonicTime, Task) override { return 0; }
  void CancelTimer(TimerId) override {}
  const Clock& clock() const override { return SystemClock(); }

  size_t waiting() const {
    absl::MutexLock lock(&mutex_);
    return tasks_.size();
  }
  void RunAll() {
    std::vector<Task> tasks;
    {
      absl::MutexLock lock(&mutex_);
      tasks.swap(tasks_);
    }
    for (Task& task : tasks) task();
  }

 private:
  mutable absl::Mutex mutex_;
  std::vector<Task> tasks_ ABSL_GUARDED_BY(mutex_);
};

class PasswordsTest : public ::testing::Test {
 protected:
  /// Runs `action` on the loop, and everything posted there before.
  template <typename F>
  void OnLoop(F action) {
    absl::Notification done;
    loop_.Post([&] {
      action();
      done.Notify();
    });
    done.WaitForNotification();
  }
  /// Asks, and says where the verdict goes.
  std::shared_ptr<std::optional<Verdict>> Ask(const std::string& user, const std::string& password) {
    auto verdict = std::make_shared<std::optional<Verdict>>();
    OnLoop([&] {
      tickets_.push_back(
          passwords_.Check(user, hash_, password, loop_, [verdict](Verdict said) { *verdict = said; }));
    });
    return verdict;
  }
  void Settle() {
    executor_.RunAll();
    OnLoop([] {});
  }

  ThreadExecutor loop_{"test-loop"};
  HeldExecutor executor_;
  Passwords passwords_{&executor_};
  const std::string hash_ = *HashPassword("secret");
  std::vector<std::unique_ptr<Passwords::Ticket>> tickets_;
};

TEST_F(PasswordsTest, HashesAreEtcds) {
  EXPECT_EQ(hash_.size(), 60u);
  EXPECT_THAT(hash_, StartsWith("$2a$10$"));
  EXPECT_NE(hash_, *HashPassword("secret"));
  EXPECT_TRUE(auth::PasswordMatches("secret", hash_));
  EXPECT_FALSE(auth::PasswordMatches("Secret", hash_));
  // Made by etcd 3.4; of a long password the first 72 bytes count.
  EXPECT_TRUE(auth::PasswordMatches(std::string(100, 'x'),
                                    "$2a$10$abXTlcabhuqhUbNA8IJzt.nUFlF1k6AVvm1HQMajGz.qc5mBoQB1W"));
  EXPECT_TRUE(
      auth::PasswordMatches("pässwörd", "$2a$10$cxSZSerA8fvRrkp5aigaReKo340FRzY/Lu4x2ejQoJ6oVjngsm0we"));
}

TEST_F(PasswordsTest, WhatIsNoHashMatchesNothing) {
  for (const std::string& bad :
       {std::string(), std::string("secret"), std::string(60, 'x'), hash_ + "x", "$2a$99$" + hash_.substr(7),
        "$1$" + hash_.substr(3), "$2a$10$" + std::string(53, '!')}) {
    EXPECT_FALSE(auth::PasswordMatches("secret", bad)) << bad;
  }
}

TEST_F(PasswordsTest, ANulByteIsNoPartOfAPassword) {
  EXPECT_EQ(HashPassword(std::string("a\0b", 3)), std::nullopt);
  EXPECT_FALSE(auth::PasswordMatches(std::string("secret\0x", 8), hash_));
}

TEST_F(PasswordsTest, RemembersWhatWasRight) {
  const auto first = Ask("u", "secret");
  EXPECT_FALSE(first->has_value());
  Settle();
  EXPECT_EQ(*first, Verdict::kAllowed);
  EXPECT_EQ(*Ask("u", "secret"), Verdict::kAllowed);  // inside the call
  const auto wrong = Ask("u", "wrong");
  Settle();
  EXPECT_EQ(*wrong, Verdict::kDenied);
  EXPECT_FALSE(Ask("u", "wrong")->has_value());
}

TEST_F(PasswordsTest, EqualQuestionsAreAskedOnce) {
  std::vector<std::shared_ptr<std::optional<Verdict>>> verdicts;
  for (int i = 0; i < 100; ++i) verdicts.push_back(Ask("u", "secret"));
  EXPECT_EQ(executor_.waiting(), 1u);
  Settle();
  for (const auto& verdict : verdicts) EXPECT_EQ(*verdict, Verdict::kAllowed);
}

TEST_F(PasswordsTest, AFloodOfOneUserLeavesRoomForOthers) {
  std::vector<Verdict> refused;
  for (int i = 0; i < 50; ++i) {
    if (const auto verdict = Ask("u", "wrong" + std::to_string(i)); verdict->has_value()) {
      refused.push_back(**verdict);
    }
  }
  EXPECT_EQ(refused.size(), 42u);
  EXPECT_THAT(refused, Each(Verdict::kBusy));
  const auto other = Ask("other", "secret");
  Settle();
  EXPECT_EQ(*other, Verdict::kAllowed);
  const auto again = Ask("u", "secret");
  EXPECT_EQ(*again, Verdict::kAllowed);
}

TEST_F(PasswordsTest, AFloodOfManyUsersDelaysAnotherByOneCheckEach) {
  constexpr int kUsers = 8;
  int checked = 0;
  std::optional<int> checked_before;
  OnLoop([&] {
    for (int i = 0; i < 8 * kUsers; ++i) {
      tickets_.push_back(passwords_.Check("u" + std::to_string(i / 8), "", std::to_string(i), loop_,
                                          [&checked](Verdict) { ++checked; }));
    }
    tickets_.push_back(passwords_.Check("other", "", "secret", loop_, [&](Verdict verdict) {
      EXPECT_NE(verdict, Verdict::kBusy);
      checked_before = checked;
    }));
  });
  Settle();
  EXPECT_EQ(checked_before, kUsers);
}

TEST_F(PasswordsTest, WhatWaitsIsBounded) {
  for (int i = 0; i < 100; ++i) Ask("u" + std::to_string(i), "wrong");
  // One password and one hash for all of them: one question.
  EXPECT_EQ(executor_.waiting(), 1u);
  for (int i = 0; i < 100; ++i) Ask("v" + std::to_string(i / 8), "wrong" + std::to_string(i));
  EXPECT_EQ(executor_.waiting(), 64u + 5u) << "beyond 64, only the first of each user";
  for (int i = 0; i < 1100; ++i) Ask("w" + std::to_string(i), "other" + std::to_string(i));
  EXPECT_EQ(executor_.waiting(), 1024u);
  OnLoop([&] { EXPECT_FALSE(passwords_.Hash("p", loop_, [](auto) {})); });
  OnLoop([&] { tickets_.clear(); });
  Settle();  // nobody waits: nothing is computed
  EXPECT_FALSE(Ask("v", "wrong")->has_value());
}

TEST_F(PasswordsTest, ATicketThatIsGoneHearsNothing) {
  const auto verdict = Ask("u", "secret");
  OnLoop([&] { tickets_.clear(); });
  Settle();
  EXPECT_FALSE(verdict->has_value());
  EXPECT_FALSE(Ask("u", "secret")->has_value());  // it was not even computed
}

TEST_F(PasswordsTest, HashesOnTheExecutor) {
  std::optional<std::string> hash;
  OnLoop([&] { EXPECT_TRUE(passwords_.Hash("new", loop_, [&](auto made) { hash = std::move(made); })); });
  EXPECT_FALSE(hash);
  Settle();
  ASSERT_TRUE(hash);
  EXPECT_TRUE(auth::PasswordMatches("new", *hash));
}

}  // namespace
}  // namespace kvorum::auth
