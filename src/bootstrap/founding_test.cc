#include "bootstrap/founding.h"

#include <set>

#include "base/random.h"
#include "gtest/gtest.h"

namespace kvorum::bootstrap {
namespace {

using member::Greeting;

/// Machines whose questions and answers happen one by one, in any order, while they crash and are emptied.
class Founders {
 public:
  explicit Founders(uint64_t seed) : random_(seed), machines_(3 + random_.Below(2)) {
    for (Machine& one : machines_) Reset(one, /*wipes=*/true);
  }

  void Step(bool has_faults) {
    const size_t i = random_.Below(machines_.size());
    Machine& one = machines_[i];
    // The last machine keeps its disk, or nothing could be known.
    if (has_faults && random_.OneIn(1, 40))
      return Reset(one, i + 1 < machines_.size() && random_.OneIn(1, 2));
    if (one.note.stage != IdentityNote::Stage::kEmpty) return;
    if (const size_t next = one.replies.size(); next < machines_.size())
      return one.replies.push_back({UrlOf(next), GreetingOf(next)});
    Round round{.own = GreetingOf(i), .replies = std::exchange(one.replies, {})};
    for (const Reply& reply : round.replies) round.founding_list.push_back(reply.url);
    if (JudgeNewcomer(round, one.note).ok()) ++placed_[one.note.cluster];
  }

  /// That a majority of the three voters has started.
  size_t clusters() const {
    return static_cast<size_t>(
        std::ranges::count_if(placed_, [](const auto& one) { return one.second >= 2; }));
  }

 private:
  struct Machine {
    IdentityNote note;
    uint64_t incarnation = 0;
    std::vector<Reply> replies;
  };

  static std::string UrlOf(size_t i) { return "http://" + std::to_string(i); }
  void Reset(Machine& one, bool wipes) {
    if (wipes) one.note = {.id = MemberId(random_.Next())};
    one.incarnation = random_.Next();
    one.replies.clear();
  }
  Greeting GreetingOf(size_t i) const {
    const IdentityNote& note = machines_[i].note;
    return {.id = note.id,
            .cluster = note.cluster,
            .incarnation = machines_[i].incarnation,
            .stage = note.stage == IdentityNote::Stage::kEmpty ? Greeting::Stage::kEmpty
                                                               : Greeting::Stage::kStarting,
            .profile = {.peer_urls = {UrlOf(i)}, .voters = 3},
            .promise = note.promise};
  }

  Random random_;
  std::vector<Machine> machines_;
  std::map<ClusterId, int> placed_;
};

TEST(Founding, NeverGivesTwoClusters) {
  for (uint64_t seed = 0; seed < 2000; ++seed) {
    Founders founders(seed);
    const bool has_faults = seed % 10 != 0;
    for (int i = 0; i < 400; ++i) founders.Step(has_faults);
    ASSERT_LE(founders.clusters(), 1U) << seed;
    ASSERT_TRUE(has_faults || founders.clusters() == 1) << seed;
  }
}

}  // namespace
}  // namespace kvorum::bootstrap
