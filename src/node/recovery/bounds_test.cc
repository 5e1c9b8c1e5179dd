#include "node/recovery/bounds.h"

#include <string_view>

#include "gtest/gtest.h"
#include "node/health/testing/cluster_from_letters.h"

namespace kvorum::recovery {
namespace {

Bounds At(uint64_t index) {
  return {.term = raft::Term(2), .min_log_end = {.term = raft::Term(2), .index = raft::Index(index)}};
}

/// The peers of member 1, which all follow `leader`. A digit is a voter whose log ends at that index. `r` is
/// resyncing up to 7; `w` awaits a repair with a log up to 7, and `x` without a log; `e` runs etcd; `d` is
/// down; `L` is a learner.
health::ClusterHealth Others(std::string_view letters, uint64_t leader = 0) {
  std::string picture = "d";
  for (const char letter : letters) picture += letter == 'd' || letter == 'L' ? letter : 'V';
  health::ClusterHealth health = health::testing::ClusterFromLetters(picture);
  for (size_t i = 0; i < letters.size(); ++i) {
    std::optional<health::Report>& report = health.members[i + 1].report;
    if (letters[i] == 'e') report.reset();
    if (!report) continue;
    const uint64_t last = letters[i] == 'x' ? 0 : letters[i] > '9' ? 7 : letters[i] - '0';
    report = {.leader = MemberId(leader),
              .term = 2,
              .log = health::LogReach{.last_term = last == 0 ? 0U : 2U,
                                      .last_index = last,
                                      .is_waiting = letters[i] == 'w' || letters[i] == 'x',
                                      .is_refilling = letters[i] == 'r'}};
  }
  return health;
}

TEST(Recovery, Cases) {
  constexpr int kWaits = -1;
  constexpr int kEnds = -2;
  constexpr int kKeeps = -3;
  const struct {
    std::string_view others;
    int own;  // the last index of member 1; 0: no WAL; negative: a stale WAL
    bool has_waited;
    uint64_t leader;
    int min_log_end;
  } cases[] = {
      {"", 5, true, 0, kEnds},      {"L", 5, true, 0, kEnds},      {"5", 0, false, 0, 5},
      {"35", 0, false, 2, 5},       {"5d", 0, true, 0, kWaits},    {"5d", 5, false, 0, 5},
      {"6d", 5, false, 0, 5},       {"4d", 5, true, 0, kWaits},    {"34", 5, false, 0, 4},
      {"5d", 5, true, 3, 5},        {"8r", 0, false, 0, 8},        {"5r", 0, true, 0, kWaits},
      {"rr", 5, true, 0, kWaits},   {"5e", 0, true, 0, kEnds},     {"5e", 5, true, 2, 5},
      {"5e", 5, true, 3, kEnds},    {"345d", 0, false, 0, kWaits}, {"345d", 0, true, 0, 5},
      {"345d", 0, true, 5, kWaits}, {"34dd", 0, true, 0, kWaits},  {"3456", 0, false, 0, 6},
      {"6d", -5, true, 0, kWaits},  {"8w", -5, true, 0, 8},        {"8w", 0, true, 0, kWaits},
      {"8x", -5, true, 0, kWaits},  {"5w", -8, true, 0, kKeeps},   {"5w", -6, true, 0, kWaits},
      {"ww", -7, true, 0, kKeeps},  {"5w", 8, true, 0, kWaits},    {"wd", -8, true, 0, kWaits},
      {"45d", 0, true, 0, kWaits},  {"45d", 5, true, 0, 5},        {"45x", 0, true, 0, 5},
      {"d", 0, true, 0, kWaits},    {"345dd", 0, true, 0, kWaits}, {"3456d", 0, true, 0, 6},
      {"45e", 0, true, 0, kWaits},  {"45e", 0, true, 3, 5},        {"345ed", 0, true, 4, 5},
  };
  for (const auto& row : cases) {
    const OwnLog own{.state = row.own < 0 ? OwnLog::State::kStale : OwnLog::State::kCurrent,
                     .bounds = At(std::abs(row.own))};
    const absl::StatusOr<Verdict> verdict =
        JudgeRecovery(Others(row.others, row.leader), row.own == 0 ? std::nullopt : std::optional(own),
                      row.has_waited, nullptr);
    int min_log_end = absl::IsUnavailable(verdict.status()) ? kWaits : kEnds;
    if (verdict.ok())
      min_log_end =
          verdict->keeps_files ? kKeeps : static_cast<int>(verdict->bounds.min_log_end.index.value());
    EXPECT_EQ(min_log_end, row.min_log_end)
        << row.others << " " << row.own << " " << row.has_waited << " " << row.leader;
  }
}

}  // namespace
}  // namespace kvorum::recovery
