#pragma once

#include "base/memory_gauge.h"

namespace kvorum::testing {

struct ManualGauge final : MemoryGauge {
  int64_t used_bytes() const override { return used; }
  int64_t limit_bytes() const override { return limit; }

  int64_t used = 0;
  int64_t limit = 512 << 20;
};

}  // namespace kvorum::testing
