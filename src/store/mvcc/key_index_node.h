#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstring>
#include <memory>
#include <new>
#include <numeric>
#include <string_view>

#include "base/check.h"
#include "base/prefetch.h"
#include "store/mvcc/key_head.h"
#include "store/mvcc/key_index.h"

namespace kvorum::mvcc {

// The nodes of KeyIndex's tree; included by its implementation alone.

inline constexpr int kNodeCapacity = 64;
/// A leaf with fewer entries is joined with a neighbour, where both together leave room to grow.
inline constexpr int kNodeSparse = 16;
inline constexpr int kNodeJoinLimit = 48;
inline constexpr int kMaxHeight = 16;
inline constexpr size_t kPrefixBytes = 32;

inline IndexedKey* NewIndexedKey(std::string_view key) {
  auto* made = new (::operator new(sizeof(IndexedKey) + key.size()))
      IndexedKey{.size = static_cast<uint32_t>(key.size())};
  if (!key.empty()) std::memcpy(made->data(), key.data(), key.size());
  return made;
}

inline void DeleteIndexedKey(IndexedKey* key) { ::operator delete(key); }

/// What the index knows of one key. version 0: see `history`.
struct KeyIndex::Slot {
  int64_t main;  ///< of the newest revision
  union {
    int64_t created;
    KeyHistory* history;
  };
  uint32_t sub;
  uint32_t version;

  bool has_history() const { return version == 0; }
  bool live() const { return !has_history() || history->live(); }
  std::optional<Revision> Find(int64_t at) const {
    if (has_history()) return history->Find(at);
    if (main > at) return std::nullopt;
    return Revision{main, sub};
  }
  bool LivesAt(int64_t at) const {
    if (has_history()) return history->Find(at).has_value();
    return main <= at;
  }
  KeyHistory::Life LifeAt(int64_t at) const {
    return has_history() ? history->LifeAt(at) : KeyHistory::Life{created, version};
  }
  void VisitChanges(int64_t from, ChangesVisitor visit) const {
    const KeyHistory::Item only{main, sub, 0};
    if (main >= from) visit(has_history() ? history->Between(from, main) : std::span(&only, 1));
  }
  void EnsureHistory() {
    if (has_history()) return;
    history = new KeyHistory({main, sub, 0}, {created, version});
    version = 0;
  }
  /// Keeps a history of a single put in the slot itself.
  void DropHistoryOfOne() {
    const std::optional<KeyHistory::Life> life = history->Single();
    if (!life.has_value() || life->version <= 0 || life->version > UINT32_MAX) return;
    sub = static_cast<uint32_t>(history->newest().sub);
    delete history;
    created = life->created;
    version = static_cast<uint32_t>(life->version);
  }
};

/// Keys in order. Those from `first_key` on (0 in a leaf; 1 in an inner node, whose first child has no lower
/// bound of its own) begin with the same `prefix` bytes.
struct KeyIndex::Node {
  const bool leaf;
  uint16_t count = 0;
  uint16_t histories = 0;  ///< of a leaf: slots with a history
  uint32_t prefix = 0;
  char prefix_bytes[kPrefixBytes];  ///< the first of them, to spare a look at a key
  uint64_t heads[kNodeCapacity];
  IndexedKey* keys[kNodeCapacity];

  explicit Node(bool is_leaf) : leaf(is_leaf) {}

  int first_key() const { return leaf ? 0 : 1; }

  /// Whether `key` is under (< 0) or above (> 0) all keys with the node's prefix.
  /// REQUIRES: the node has a key, or no prefix
  int CompareWithPrefix(std::string_view key) const {
    if (prefix == 0) return 0;
    const size_t compared = std::min<size_t>(prefix, key.size());
    int order = std::memcmp(key.data(), prefix_bytes, std::min(compared, kPrefixBytes));
    if (order == 0 && compared > kPrefixBytes) {
      order = std::memcmp(key.data(), keys[first_key()]->data(), compared);
    }
    return order == 0 && key.size() < prefix ? -1 : order;
  }

  /// The first position whose head is not under `head`.
  int LowerBoundOfHead(uint64_t head) const {
    int low = first_key();
    // Many programs make keys in ascending order.
    if (low >= count || heads[count - 1] < head) return std::max<int>(low, count);
    // No branch depends on a head: the processor would guess every other one wrong.
    for (int left = count - low; left > 1; left -= left / 2) {
      low += static_cast<int>(heads[low + left / 2 - 1] < head) * (left / 2);
    }
    return low;
  }

  /// The first position whose key is not under `key`.
  int LowerBound(std::string_view key, bool* equal) const {
    *equal = false;
    if (first_key() >= count) return count;
    if (const int order = CompareWithPrefix(key); order != 0) return order > 0 ? count : first_key();
    const uint64_t head = KeyHead(key, prefix);
    int low = LowerBoundOfHead(head);
    int high = low;
    while (high < count && heads[high] == head) ++high;
    const std::string_view rest = key.substr(prefix);
    while (low < high) {
      const int middle = (low + high) / 2;
      const int order = keys[middle]->view().substr(prefix).compare(rest);
      if (order == 0) {
        *equal = true;
        return middle;
      }
      if (order < 0) {
        low = middle + 1;
      } else {
        high = middle;
      }
    }
    return low;
  }

  /// The position of `key`, or -1. Does without the prefix, which costs a look at another key.
  int Find(std::string_view key) const {
    if (key.size() < prefix) return -1;
    const uint64_t head = KeyHead(key, prefix);
    int i = LowerBoundOfHead(head);
    for (int steps = 0; i < count && heads[i] == head; ++i, ++steps) {
      if (keys[i]->view() == key) return i;
      // Many heads alike: what is behind them decides.
      if (steps == 4) {
        bool equal = false;
        const int position = LowerBound(key, &equal);
        return equal ? position : -1;
      }
    }
    return -1;
  }

  [[gnu::always_inline]] void PrefetchHeads() const { kvorum::Prefetch(this, offsetof(Node, keys)); }

  /// Computes prefix and heads again.
  void Rehead() {
    const int first = first_key();
    if (first >= count) {
      prefix = 0;
      return;
    }
    prefix = static_cast<uint32_t>(CommonPrefix(keys[first]->view(), keys[count - 1]->view()));
    std::memcpy(prefix_bytes, keys[first]->data(), std::min<size_t>(prefix, kPrefixBytes));
    for (int i = first; i < count; ++i) heads[i] = KeyHead(keys[i]->view(), prefix);
  }

  /// Puts the key at `position`, whose place was made by the caller.
  void PlaceKey(int position, IndexedKey* key) {
    if (first_key() >= count) prefix = 0;
    const bool has_prefix = CompareWithPrefix(key->view()) == 0;
    std::memmove(heads + position + 1, heads + position, (count - position) * sizeof heads[0]);
    std::memmove(keys + position + 1, keys + position, (count - position) * sizeof keys[0]);
    keys[position] = key;
    ++count;
    if (!has_prefix) return Rehead();
    heads[position] = KeyHead(key->view(), prefix);
  }
};

struct KeyIndex::Leaf : KeyIndex::Node {
  /// Beside the slots; null if all are 0. Invariant: a deleted key has the size 0.
  std::unique_ptr<std::array<uint32_t, kNodeCapacity>> sizes;
  Slot slots[kNodeCapacity];
  Leaf() : Node(true) {}

  uint32_t SizeAt(int position) const { return sizes == nullptr ? 0 : (*sizes)[position]; }
  /// Returns the growth.
  int64_t SetSize(int position, size_t size) {
    if (sizes == nullptr && size == 0) return 0;
    if (sizes == nullptr) sizes = std::make_unique<std::array<uint32_t, kNodeCapacity>>();
    const auto capped = static_cast<uint32_t>(std::min<size_t>(size, UINT32_MAX));
    return int64_t{capped} - std::exchange((*sizes)[position], capped);
  }
  /// Copies the sizes of `from`, beginning with its slot `first`, to the slots from `position` on.
  void CopySizes(const Leaf& from, int first, int position) {
    if (sizes == nullptr && from.sizes == nullptr) return;
    for (int i = first; i < from.count; ++i) SetSize(position + i - first, from.SizeAt(i));
  }
  int64_t SumSizes(int begin, int end) const {
    if (sizes == nullptr || begin >= end) return 0;
    return std::accumulate(sizes->begin() + begin, sizes->begin() + end, int64_t{0});
  }

  /// What a put of `key` reads, or has to move.
  [[gnu::always_inline]] void PrefetchFrom(std::string_view key) const {
    const int position = LowerBoundOfHead(KeyHead(key, prefix));
    kvorum::Prefetch(keys + position, (count + 1 - position) * sizeof keys[0]);
    kvorum::Prefetch(slots + position, (count + 1 - position) * sizeof slots[0]);
  }
  Slot* Insert(int position, IndexedKey* key) {
    std::memmove(slots + position + 1, slots + position, (count - position) * sizeof slots[0]);
    if (sizes != nullptr) {
      std::copy_backward(sizes->begin() + position, sizes->begin() + count, sizes->begin() + count + 1);
      (*sizes)[position] = 0;
    }
    PlaceKey(position, key);
    return &slots[position];
  }
  int64_t CountLive() const {
    return std::count_if(slots, slots + count, [](const Slot& slot) { return slot.live(); });
  }
  int64_t Newest() const {
    int64_t newest = 0;
    for (int i = 0; i < count; ++i) newest = std::max(newest, slots[i].main);
    return newest;
  }
  void CountHistories() {
    histories = static_cast<uint16_t>(
        std::count_if(slots, slots + count, [](const Slot& slot) { return slot.has_history(); }));
  }
};

struct KeyIndex::Inner : KeyIndex::Node {
  Node* children[kNodeCapacity];
  int64_t live[kNodeCapacity];    ///< keys under the child that live now
  int64_t newest[kNodeCapacity];  ///< no revision under the child is newer
  int64_t bytes[kNodeCapacity];   ///< the sum of the sizes under the child
  Inner() : Node(false) {}

  /// The child that has `key`.
  int ChildOf(std::string_view key) const {
    bool equal = false;
    const int position = LowerBound(key, &equal);
    return equal ? position : position - 1;
  }
  void Refresh(int child) {
    const Node* node = children[child];
    if (node->leaf) {
      live[child] = static_cast<const Leaf*>(node)->CountLive();
      newest[child] = static_cast<const Leaf*>(node)->Newest();
      bytes[child] = static_cast<const Leaf*>(node)->SumSizes(0, node->count);
      return;
    }
    const auto* inner = static_cast<const Inner*>(node);
    live[child] = 0;
    newest[child] = 0;
    bytes[child] = 0;
    for (int i = 0; i < inner->count; ++i) {
      live[child] += inner->live[i];
      bytes[child] += inner->bytes[i];
      newest[child] = std::max(newest[child], inner->newest[i]);
    }
  }
  void Insert(int position, IndexedKey* separator, Node* child) {
    const size_t moved = count - position;
    std::memmove(children + position + 1, children + position, moved * sizeof children[0]);
    std::memmove(live + position + 1, live + position, moved * sizeof live[0]);
    std::memmove(newest + position + 1, newest + position, moved * sizeof newest[0]);
    std::memmove(bytes + position + 1, bytes + position, moved * sizeof bytes[0]);
    children[position] = child;
    PlaceKey(position, separator);
    Refresh(position);
  }
  /// Forgets the child and the separator under it. REQUIRES: count > 1
  void Remove(int position) {
    // The first child's keys have no lower bound here: with it goes the bound of the second.
    DeleteIndexedKey(keys[std::max(position, 1)]);
    const int key = std::max(position, 1);
    const size_t moved = count - position - 1;
    std::memmove(heads + key, heads + key + 1, (count - key - 1) * sizeof heads[0]);
    std::memmove(keys + key, keys + key + 1, (count - key - 1) * sizeof keys[0]);
    std::memmove(children + position, children + position + 1, moved * sizeof children[0]);
    std::memmove(live + position, live + position + 1, moved * sizeof live[0]);
    std::memmove(newest + position, newest + position + 1, moved * sizeof newest[0]);
    std::memmove(bytes + position, bytes + position + 1, moved * sizeof bytes[0]);
    --count;
  }
};

}  // namespace kvorum::mvcc
