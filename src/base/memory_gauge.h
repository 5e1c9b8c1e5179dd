#pragma once

#include <cstdint>

namespace kvorum {

/// Measures the memory of the process. Estimates decide when work waits, but only this measurement decides
/// that work is refused. Thread-safe.
class MemoryGauge {
 public:
  virtual ~MemoryGauge() = default;

  /// Memory that the kernel cannot reclaim. The value may be a millisecond old.
  virtual int64_t used_bytes() const = 0;
  /// Beyond this, the kernel kills the process.
  virtual int64_t limit_bytes() const = 0;

  bool IsShort() const { return used_bytes() > limit_bytes() / 4 * 3; }
};

}  // namespace kvorum
