#pragma once

#include <cstddef>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "base/bytes.h"
#include "net/http/io/output_queue.h"

namespace kvorum::http {

/// A queue of byte strings that is read in arbitrary portions.
class BytesQueue {
 public:
  void Push(Bytes data) {
    size_ += data.size();
    items_.push_back(std::move(data));
  }
  /// Moves the first `size` bytes to `out`. REQUIRES: size <= this->size()
  void PopInto(OutputQueue* out, size_t size);
  size_t size() const { return size_; }

 private:
  size_t size_ = 0;
  size_t first_ = 0;
  size_t offset_ = 0;  // in items_[first_]
  absl::InlinedVector<Bytes, 2> items_;
};

}  // namespace kvorum::http
