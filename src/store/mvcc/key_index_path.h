#pragma once

#include <algorithm>
#include <string_view>

#include "store/mvcc/key_index_node.h"

namespace kvorum::mvcc {

// Positions in KeyIndex's tree; included by its implementation alone.

/// The way from the root to a leaf.
struct KeyIndex::Path {
  int depth = 0;
  Inner* nodes[kMaxHeight];
  int children[kMaxHeight];

  /// The lowest bound above the leaf; null where the leaf is the last.
  const IndexedKey* Upper() const {
    for (int i = depth - 1; i >= 0; --i) {
      if (children[i] + 1 < nodes[i]->count) return nodes[i]->keys[children[i] + 1];
    }
    return nullptr;
  }
  /// Sets a size in the path's leaf, and updates the sums.
  void SetSize(Leaf* leaf, int position, size_t size) const {
    const int64_t growth = leaf->SetSize(position, size);
    for (int i = 0; growth != 0 && i < depth; ++i) nodes[i]->bytes[children[i]] += growth;
  }
  /// Counts a change in the leaf in on the way.
  void Touch(int64_t main, int live_delta) const {
    for (int i = 0; i < depth; ++i) {
      nodes[i]->live[children[i]] += live_delta;
      nodes[i]->newest[children[i]] = std::max(nodes[i]->newest[children[i]], main);
    }
  }
};

struct KeyIndex::Place {
  Leaf* leaf;
  int position;
  bool inserted;  ///< the slot is to be filled
};

/// What of a subtree is meant; null: without that bound.
struct KeyIndex::Bounds {
  const std::string_view* from;
  const std::string_view* to;
};

}  // namespace kvorum::mvcc
