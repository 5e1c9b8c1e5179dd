#include "base/wrong_total.h"

#include <atomic>

#include "base/check.h"

namespace kvorum {
namespace {

std::atomic<bool> tolerates_wrong_totals{false};

}  // namespace

void ReportWrongTotal(Logger& logger, std::string_view total, int64_t value) {
  KVORUM_CHECK(tolerates_wrong_totals.load(), "the total of {} is {}", total, value);
  KVORUM_LOG(logger, kError, "recomputing a total that has become wrong; please report this bug",
             {"total", total}, {"value", value});
}

void TolerateWrongTotals() { tolerates_wrong_totals.store(true); }

}  // namespace kvorum
