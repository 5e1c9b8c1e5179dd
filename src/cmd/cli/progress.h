#pragma once

#include <cstdint>
#include <string>

#include "base/clock.h"

namespace kvorum::cli {

/// A progress line with the estimated remaining time. Shown only if standard error is a terminal.
class Progress {
 public:
  enum class Unit : uint8_t { kBytes, kKeys };
  Progress(std::string label, Unit unit);
  /// Removes the line.
  ~Progress();
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  /// `total` is 0 if unknown.
  void Set(uint64_t done, uint64_t total);

 private:
  const std::string label_;
  const Unit unit_;
  const bool shown_;
  const MonotonicTime begin_;
  MonotonicTime last_{};
};

}  // namespace kvorum::cli
