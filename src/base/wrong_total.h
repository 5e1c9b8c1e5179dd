#pragma once

#include <cstdint>
#include <string_view>

#include "base/log.h"

namespace kvorum {

/// Reports that a bug has made a running total wrong. The caller then recomputes the total. Logs an error,
/// and aborts unless TolerateWrongTotals was called, so that no test overlooks the bug. Thread-safe.
void ReportWrongTotal(Logger& logger, std::string_view total, int64_t value);

/// For the programs that users run: a total that can be recomputed is no reason to stop a member.
void TolerateWrongTotals();

}  // namespace kvorum
