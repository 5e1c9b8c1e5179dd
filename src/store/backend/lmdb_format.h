#pragma once

#include <cstdint>
#include <cstring>
#include <optional>
#include <string_view>

namespace kvorum::backend::lmdb {

// Version 1 of LMDB's file, in the machine's byte order.

inline constexpr uint32_t kMagic = 0xBEEFC0DE;
inline constexpr uint32_t kVersion = 1;
inline constexpr uint64_t kNoPage = UINT64_MAX;
inline constexpr size_t kMaxPageBytes = 32768;
inline constexpr int kMaxDepth = 32;  ///< the limit of LMDB's cursors

/// A table: the value of its name in the main table.
struct Tree {
  uint32_t page_bytes;  ///< in the tree of free pages only
  uint16_t flags;
  uint16_t depth;
  uint64_t branch_pages;
  uint64_t leaf_pages;
  uint64_t overflow_pages;
  uint64_t entries;
  uint64_t root;
};
inline constexpr uint16_t kIntegerKeys = 8;

/// Followed by the offsets of the page's nodes in key order, two bytes each. The nodes fill the page from
/// `nodes_begin` to its end, without gaps. In an overflow page the last four bytes count the value's pages.
struct PageHead {
  uint64_t number;
  uint16_t unused;
  uint16_t flags;
  uint16_t offsets_end;
  uint16_t nodes_begin;
};
inline constexpr uint16_t kBranchPage = 1;
inline constexpr uint16_t kLeafPage = 2;
inline constexpr uint16_t kMetaPage = 8;

/// Followed by its key, and in a leaf by the value or the number of its first overflow page. The key of a
/// branch's first node does not count.
struct NodeHead {
  uint32_t low;    ///< the size of the value; in a branch, the low bits of the child's number
  uint16_t flags;  ///< in a branch, the high bits
  uint16_t key_bytes;

  uint64_t child() const { return uint64_t{flags} << 32 | low; }
};
inline constexpr uint16_t kOverflowNode = 1;
inline constexpr uint16_t kTableNode = 2;

/// The first two pages. Transaction N is described by page N % 2.
struct MetaPage {
  PageHead head;
  uint32_t magic;
  uint32_t version;
  uint64_t address;
  uint64_t map_bytes;
  Tree free_pages;
  Tree main;
  uint64_t last_page;
  uint64_t transaction;
};

/// Returns nullopt if the value does not lie within `bytes`.
template <typename T>
std::optional<T> Load(std::string_view bytes, size_t at = 0) {
  if (at + sizeof(T) > bytes.size()) return std::nullopt;
  T value{};
  std::memcpy(&value, bytes.data() + at, sizeof(T));
  return value;
}

/// As in mdb_node_add: a record of more than about half a page has its value in overflow pages.
constexpr bool HasOwnPages(size_t key_bytes, size_t value_bytes, size_t page_bytes) {
  const size_t max_node_bytes = ((page_bytes - sizeof(PageHead)) / 2 & ~size_t{1}) - sizeof(uint16_t);
  return sizeof(NodeHead) + key_bytes + value_bytes > max_node_bytes;
}

constexpr uint64_t OverflowPages(uint64_t value_bytes, size_t page_bytes) {
  return (sizeof(PageHead) + value_bytes + page_bytes - 1) / page_bytes;
}

}  // namespace kvorum::backend::lmdb
