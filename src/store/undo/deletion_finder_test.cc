#include "store/undo/deletion_finder.h"

#include <ranges>
#include <set>

#include "base/random.h"
#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "store/undo/undo_plan.h"

namespace kvorum::undo {
namespace {

using ::testing::ElementsAre;

/// A history that is written one revision at a time.
class History {
 public:
  void Put(const std::string& key, const std::string& value = "v", int64_t lease = 0) {
    const auto [entry, is_new] = keys_.try_emplace(key, Version{.create_revision = revision_ + 1});
    entry->second.value = value;
    entry->second.lease = lease;
    changes_.push_back({.revision = ++revision_,
                        .unix_seconds = seconds,
                        .key = key,
                        .is_creation = is_new,
                        .value = value});
  }
  void Delete(const std::vector<std::string>& keys, const std::string& user = "", bool has_expired = false) {
    ++revision_;
    for (const std::string& key : keys) {
      Version previous = keys_.contains(key) ? keys_.extract(key).mapped() : Version();
      previous.has_lease_ended = has_expired;
      changes_.push_back({.revision = revision_,
                          .unix_seconds = seconds,
                          .user = user,
                          .key = key,
                          .is_deletion = true,
                          .previous = previous});
    }
  }

  DeletionFinder::Found Find(const std::string& prefix = "") const {
    DeletionFinder finder(prefix);
    for (const Change& change : changes_) finder.Add(change, /*is_listed=*/true);
    return finder.Finish();
  }
  std::vector<std::string> Offers(const std::string& prefix = "") const {
    std::vector<std::string> offers;
    for (const Deletion& one : Find(prefix).deletions) {
      offers.push_back(fmt::format("{} {}-{}",
                                   one.kubernetes_namespace.empty() ? one.prefix : one.kubernetes_namespace,
                                   one.first_revision, one.last_revision));
    }
    return offers;
  }
  UndoPlan::Steps Plan(const Deletion& deletion) const {
    UndoPlan plan(deletion.first_revision, deletion.last_revision);
    for (const Change& change : changes_) {
      if (change.key.starts_with(deletion.prefix)) plan.Add(change);
    }
    return plan.steps();
  }

  int64_t seconds = 1;

 private:
  int64_t revision_ = 1;
  std::map<std::string, Version> keys_;
  std::vector<Change> changes_;
};

TEST(DeletionFinder, APauseOrAnotherUserEndsADeletion) {
  History history;
  history.Delete({"a/x/0"});
  history.seconds = 60;
  history.Delete({"a/x/1"});
  history.Delete({"a/x/2"});
  history.Delete({"a/x/3"}, "bob");
  EXPECT_THAT(history.Offers(), ElementsAre("a/x/ 3-4", "a/x/3 5-5", "a/x/0 2-2"));
}

TEST(DeletionFinder, ARequestIsOneDeletionUnderItsOwnPrefix) {
  History history;
  history.Delete({"flag-a", "flag-b"});
  history.Delete({"shop/a/1", "shop/b/1", "shop/c"});
  EXPECT_THAT(history.Offers(), ElementsAre("shop/ 3-3", "flag- 2-2"));
}

TEST(DeletionFinder, ExpiredLeasesAndReleasedLocksAreNotOffered) {
  History history;
  history.Put("locks/nightly/1f", "", 0x1f);
  history.Delete({"locks/nightly/1f"});
  history.Delete({"services/web/1", "services/web/2"}, "", /*has_expired=*/true);
  EXPECT_THAT(history.Offers(), ElementsAre());
}

TEST(DeletionFinder, EachLargeDeletionIsOfferedAndTheOthersAreCounted) {
  History history;
  for (int folder = 0; folder < 20; ++folder) {
    std::vector<std::string> keys(folder < 8 ? 10 : 2);
    for (size_t i = 0; i < keys.size(); ++i) keys[i] = fmt::format("{}/{}", folder, i);
    history.Delete(keys);
  }
  EXPECT_EQ(history.Find().deletions.size(), 8);
  EXPECT_EQ(history.Find().left_out, 12);
}

TEST(DeletionFinder, KubernetesResourcesStayApart) {
  History history;
  for (const char* resource : {"secrets", "configmaps", "roles", "events"})
    history.Delete({fmt::format("/registry/{}/a/b", resource)});
  EXPECT_THAT(history.Offers(), ElementsAre("/registry/roles/a/b 4-4", "/registry/configmaps/a/b 3-3",
                                            "/registry/secrets/a/b 2-2"));
}

TEST(DeletionFinder, ANamespaceBeginsWhenItIsMarked) {
  const std::string key = "/registry/namespaces/shop";
  const std::string terminating = R"({"metadata":{"uid":"n","deletionTimestamp":"2026-05-01T10:30:00Z"}})";
  History history;
  history.Put(key, R"({"metadata":{"uid":"n"}})");
  history.Put(key, terminating);
  history.Delete({"/registry/secrets/shop/a"});
  history.Put(key, terminating);
  history.Delete({key});
  EXPECT_THAT(history.Offers("/registry/"), ElementsAre("shop 3-6"));
}

TEST(DeletionFinder, ABacklogOfTheQueueRecipeIsNotOffered) {
  History history;
  history.seconds = 1'800'000'000;
  const auto job = [](int number) { return fmt::format("jobs/17999999990000000{:02}", number); };
  for (int i = 0; i < 50; ++i) history.Put(job(i));
  for (int i = 0; i < 50; ++i) history.Delete({job(i)});
  EXPECT_TRUE(history.Find().deletions.empty());
}

TEST(DeletionFinder, AMistakeAmongOtherWritersReturnsWholeAndAlone) {
  for (uint32_t seed = 0; seed < 300; ++seed) {
    SCOPED_TRACE(seed);
    Random random(seed);
    History history;
    int jobs = 0;
    const auto others_write = [&] {
      if (random.Below(50) == 0) ++history.seconds;
      if (random.Below(3) == 0) history.Put(fmt::format("shop/r3/new{}", random.Next()));
      if (random.Below(9) == 0) history.Delete({fmt::format("shop/r3/leased{}", random.Next())}, "", true);
      if (random.Below(2) == 0) return;
      history.Put(fmt::format("shop/queue/{}", ++jobs));
      history.Delete({fmt::format("shop/queue/{}", jobs)});
    };
    std::set<std::string> mistake;
    const uint64_t folders = 1 + random.Below(30);
    for (size_t count = 40 + random.Below(300); mistake.size() < count;) {
      const std::string key =
          fmt::format("shop/r3/{}/{}", folders == 2 ? 0 : random.Below(folders), random.Next());
      history.Put(*mistake.insert(key).first, key);
      others_write();
    }
    const size_t batch = std::array<size_t, 3>{1, 7, 1000}[seed % 3];
    for (auto keys : mistake | std::views::chunk(batch)) {
      history.Delete(std::ranges::to<std::vector<std::string>>(keys));
      others_write();
    }
    const std::string rewritten = *mistake.begin();
    history.Put(rewritten);

    std::set<std::string> restored;
    for (const Deletion& deletion : history.Find().deletions) {
      if (deletion.prefix.starts_with("shop/queue/")) continue;
      for (const auto& [key, step] : history.Plan(deletion)) {
        const Version previous = step.previous.value_or(Version());
        if (step.is_written_since || previous.has_lease_ended) continue;
        EXPECT_EQ(previous.value, key);
        restored.insert(key);
      }
    }
    mistake.erase(rewritten);
    ASSERT_EQ(restored, mistake);
  }
}

}  // namespace
}  // namespace kvorum::undo
