#include "net/http/io/bytes_queue.h"

#include <algorithm>

#include "base/check.h"

namespace kvorum::http {
namespace {

/// A longer queue frees the memory when empty.
constexpr size_t kKeptItems = 16;

}  // namespace

void BytesQueue::PopInto(OutputQueue* out, size_t size) {
  KVORUM_CHECK(size <= size_, "{} of {} bytes", size, size_);
  size_ -= size;
  while (size > 0) {
    Bytes& item = items_[first_];
    const size_t n = std::min(size, item.size() - offset_);
    out->Append(item, offset_, n);
    size -= n;
    offset_ += n;
    if (offset_ < item.size()) return;
    item = Bytes();
    offset_ = 0;
    ++first_;
  }
  if (size_ == 0) {
    items_.resize(0);  // `clear` would always free the memory
    if (items_.capacity() > kKeptItems) items_.shrink_to_fit();
    first_ = 0;
  } else if (first_ > kKeptItems && first_ * 2 > items_.size()) {
    items_.erase(items_.begin(), items_.begin() + static_cast<ptrdiff_t>(first_));
    first_ = 0;
  }
}

}  // namespace kvorum::http
