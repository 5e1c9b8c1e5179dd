#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "store/mvcc/key_index.h"

namespace kvorum::mvcc {

struct IndexedChanges {
  std::vector<KeyHistory::Item> items;  ///< oldest first
  int64_t to = 0;                       ///< the last revision that `items` covers
};

/// The changes of the keys in `ranges` from revision `from` on: all up to revision `to`, or else the oldest
/// revisions, in which the ranges together have `enough` changes. Returns nothing if a scan of the database
/// would be quicker, and after about 100 µs at the latest.
std::optional<IndexedChanges> FindChanges(const KeyIndex& index, std::span<const KeyRange> ranges,
                                          int64_t from, int64_t to, size_t enough);

}  // namespace kvorum::mvcc
