#pragma once

#include <cstddef>
#include <span>
#include <string>

namespace kvorum::backend {

/// Where a record is decompressed to: a string that is resized, or the record's place in a response.
/// Borrows the memory.
class Destination {
 public:
  Destination(std::string& buffer) : buffer_(&buffer) {}  // NOLINT(google-explicit-constructor)
  explicit Destination(std::span<char> place) : place_(place) {}

  /// A place keeps its size, even if that differs from `bytes`.
  std::span<char> Resize(size_t bytes) const {
    if (buffer_ == nullptr) return place_;
    buffer_->resize(bytes);
    return *buffer_;
  }

 private:
  std::string* buffer_ = nullptr;
  std::span<char> place_;
};

}  // namespace kvorum::backend
