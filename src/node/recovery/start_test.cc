#include "node/recovery/start.h"

#include <tuple>

#include "gtest/gtest.h"

namespace kvorum::recovery {
namespace {

TEST(StoredData, IsServedOnlyIfNothingIsPending) {
  using enum DataVerdict;
  const std::tuple<IdentityRecord, StoredData, DataVerdict> rows[] = {
      {{.stage = IdentityRecord::Stage::kRemoved, .is_restore_pending = true}, {.has_log = true}, kStayOut},
      {{.stage = IdentityRecord::Stage::kRemoved}, {}, kEmpty},
      {{.repair = {.stage = Repair::Stage::kDetected}}, {.has_log = true}, kRepair},
      {{.repair = {.stage = Repair::Stage::kDecided}}, {.has_served = true}, kRepair},
      {{.repair = {.stage = Repair::Stage::kResyncing}}, {.has_log = true}, kResync},
      {{.is_restore_pending = true}, {.has_log = true}, kRestore},
      {{.repair = {.stage = Repair::Stage::kDone}}, {.has_log = true, .has_served = true}, kServe},
      {{}, {.has_served = true}, kRecordLoss},
  };
  for (int row = 0; const auto& [record, data, verdict] : rows) {
    SCOPED_TRACE(row++);
    EXPECT_EQ(JudgeStoredData(record, data), verdict);
  }
}

}  // namespace
}  // namespace kvorum::recovery
