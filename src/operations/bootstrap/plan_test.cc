#include "operations/bootstrap/plan.h"

#include <utility>

#include "gtest/gtest.h"

namespace kvorum::bootstrap {
namespace {

TEST(StoredData, IsServedOnlyIfNothingIsPending) {
  using enum Plan::Action;
  using Stage = Repair::Stage;
  constexpr auto kRemoved = IdentityRecord::Stage::kRemoved;
  const std::pair<LocalState, Plan::Action> rows[] = {
      {{.record = {.stage = kRemoved, .is_restore_pending = true}, .has_log = true}, kStayOut},
      {{.record = {.stage = kRemoved}}, kStartByFlags},
      {{.record = {.repair = {.stage = Stage::kDetected}}, .has_log = true}, kRepair},
      {{.record = {.repair = {.stage = Stage::kDecided}}, .has_database = true, .has_served = true}, kRepair},
      {{.record = {.repair = {.stage = Stage::kResyncing}}, .has_log = true}, kResync},
      {{.record = {.is_restore_pending = true}, .has_log = true}, kRestore},
      {{.record = {.repair = {.stage = Stage::kDone}}, .has_log = true, .has_served = true}, kRestart},
      {{.has_database = true, .has_served = true}, kRecordDataLoss},
  };
  Flags flags;
  flags.self.terms = {.restore_place = "backup"};
  for (int row = 0; const auto& [local, action] : rows)
    EXPECT_EQ(Decide(local, flags, {}).action, action) << row++;
}

}  // namespace
}  // namespace kvorum::bootstrap
