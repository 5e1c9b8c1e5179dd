#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "store/mvcc/store.h"

namespace kvorum::reads {

/// Asks for one page of the space that the keys under a prefix use. See UsageRequest in proto/console.proto.
struct UsageQuery {
  enum class Order : uint8_t { kBytes, kStoredBytes, kStoredHistoryBytes };

  std::string prefix;
  mvcc::SizeCursor from{};
  int64_t depth = 0;  ///< 0: only the prefixes one level down, and no history
  Order order = Order::kBytes;
  bool hides_compression = false;  ///< stored bytes are counted as if no value were compressed

  bool with_history() const { return depth > 0; }
};

/// The space that a key uses, or all keys with a prefix. Stored bytes are counted after compression.
struct Size {
  std::string name{};
  bool is_key = false;
  int64_t keys = 0;
  int64_t bytes = 0;
  int64_t stored_bytes = 0;
  int64_t history_bytes = 0;
  int64_t stored_history_bytes = 0;
};

/// One page of the answer to a UsageQuery.
struct Usage {
  Size all;
  std::vector<Size> children;
  mvcc::SizeCursor next;  ///< the `from` of the next page; the key is empty on the last page

  /// REQUIRES: records are added in the order of their keys, which begin with the query's prefix
  void Add(const UsageQuery& query, const mvcc::RevisionSize& record);
  /// Keeps the 100 largest children, between the first and the last child, which other pages may continue.
  void KeepLargest(UsageQuery::Order order);
};

}  // namespace kvorum::reads
