#pragma once

#include <cstdint>
#include <functional>
#include <utility>

namespace kvorum {

/// A limit that is either constant, or computed at each use, for example from the memory budget. Thread-safe
/// if the function is.
class DynamicLimit {
 public:
  DynamicLimit(uint64_t constant) : constant_(constant) {}  // NOLINT(google-explicit-constructor)
  explicit DynamicLimit(std::function<uint64_t()> current) : current_(std::move(current)) {}

  uint64_t value() const { return current_ ? current_() : constant_; }
  int64_t signed_value() const { return static_cast<int64_t>(value()); }

 private:
  uint64_t constant_ = 0;
  std::function<uint64_t()> current_;
};

}  // namespace kvorum
