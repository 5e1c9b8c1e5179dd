#pragma once

#include <algorithm>
#include <optional>
#include <string_view>

#include "base/prefetch.h"
#include "store/backend/lmdb_format.h"

namespace kvorum::backend::lmdb {

/// The keys that a parent page assigns to a child.
struct KeyRange {
  std::string_view from;
  std::string_view to;  ///< exclusive; empty: no limit
};

/// Decodes and searches a branch or leaf page, for every walk over LMDB's trees. Borrows the bytes, and reads
/// nothing outside them even if they are corrupt. The caller decides how much corruption to tolerate.
class Page {
 public:
  struct Node {
    NodeHead head{};
    size_t offset = 0;       ///< in the page
    std::string_view key;    ///< truncated at the end of the page
    std::string_view value;  ///< likewise. Leaves only; for an overflow node, the number of the first page

    size_t value_offset() const { return offset + sizeof(head) + head.key_bytes; }
    /// The size of `value` before any truncation.
    size_t inline_bytes() const { return head.flags == kOverflowNode ? sizeof(uint64_t) : head.low; }
  };

  explicit Page(std::string_view bytes)
      : bytes_(bytes),
        head_(Load<PageHead>(bytes).value_or(PageHead{})),
        offsets_end_(std::max(std::min<size_t>(head_.offsets_end, bytes.size()), sizeof(head_))) {}

  const PageHead& head() const { return head_; }
  size_t size_bytes() const { return bytes_.size(); }
  size_t node_count() const { return (offsets_end_ - sizeof(head_) + 1) / 2; }

  /// Null if the node's header is outside the page's body. The key of such a node is empty.
  [[gnu::always_inline]] std::optional<Node> node(size_t i) const {
    const size_t offset = OffsetAt(SlotOf(i));
    if (offset == 0) return std::nullopt;
    Node found{.head = HeadAt(offset), .offset = offset, .key = KeyAt(offset)};
    found.value = bytes_.substr(std::min(found.value_offset(), bytes_.size()), found.inline_bytes());
    return found;
  }
  [[gnu::always_inline]] std::string_view key(size_t i) const { return KeyAt(OffsetAt(SlotOf(i))); }
  /// REQUIRES: node_count() > 0
  std::string_view last_key() const { return KeyAt(OffsetAt(offsets_end_ - 2)); }
  /// Asks the processor for the beginning of node `i`.
  [[gnu::always_inline]] void PrefetchNode(size_t i) const {
    constexpr size_t kHeadAndShortKeyBytes = 32;
    const char* const node = bytes_.data() + OffsetAt(SlotOf(i));
    Prefetch(node, 1);
    Prefetch(node + kHeadAndShortKeyBytes, 1);
  }

  // For branch pages.

  /// A page number; kNoPage if the node is malformed.
  uint64_t child(size_t i) const {
    const size_t offset = OffsetAt(SlotOf(i));
    return offset == 0 ? kNoPage : HeadAt(offset).child();
  }
  KeyRange ChildRange(size_t i, const KeyRange& own) const {
    return {.from = i == 0 ? own.from : key(i), .to = i + 1 < node_count() ? key(i + 1) : own.to};
  }
  /// The index of the child whose range contains `wanted`.
  size_t FindChild(std::string_view wanted) const {
    size_t low = 0;
    for (size_t high = node_count(); low + 1 < high;) {
      const size_t middle = (low + high) / 2;
      (key(middle) <= wanted ? low : high) = middle;
    }
    return low;
  }

 private:
  /// Where the page stores the offset of node `i`.
  static size_t SlotOf(size_t i) { return sizeof(PageHead) + 2 * i; }
  /// Returns 0 for a malformed node.
  size_t OffsetAt(size_t slot) const {
    const size_t offset = Load<uint16_t>(bytes_, slot).value_or(0);
    return offset >= sizeof(PageHead) && offset + sizeof(NodeHead) <= bytes_.size() ? offset : 0;
  }
  NodeHead HeadAt(size_t offset) const { return Load<NodeHead>(bytes_, offset).value_or(NodeHead{}); }
  [[gnu::always_inline]] std::string_view KeyAt(size_t offset) const {
    return offset == 0 ? "" : bytes_.substr(offset + sizeof(NodeHead), HeadAt(offset).key_bytes);
  }

  const std::string_view bytes_;
  const PageHead head_;
  const size_t offsets_end_;
};

}  // namespace kvorum::backend::lmdb
