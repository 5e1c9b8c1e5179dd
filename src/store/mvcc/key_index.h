#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <span>
#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "store/mvcc/key_history.h"
#include "store/mvcc/types.h"

namespace kvorum::mvcc {

/// A key's own bytes, at one address as long as the index knows the key.
struct IndexedKey {
  uint32_t size : 31;
  /// The index cannot describe some revision of this key, because of a lease or an irregular record.
  mutable uint32_t needs_record : 1 = 0;
  char* data() { return reinterpret_cast<char*>(this + 1); }
  const char* data() const { return reinterpret_cast<const char*>(this + 1); }
  std::string_view view() const { return {data(), size}; }
};

/// The ordered index from keys to the revisions they have in the backend. A key with one live revision (the
/// usual case) is a slot of 24 bytes in a leaf; any other has a KeyHistory.
///
/// A B+tree whose nodes keep 8 bytes of each key behind the prefix that the node's keys share, so that a
/// search seldom touches the keys themselves; and for each child, how many of its keys live and which is the
/// newest main revision in it, so that counting goes into those children only that changed since the revision
/// asked for.
///
/// A live key can have a size. The nodes keep sums of the sizes in the same way, so the size of any range
/// takes one search. A leaf has room for sizes only once one of its keys has a size.
///
/// Not thread-safe; const functions may run beside each other.
class KeyIndex {
 public:
  KeyIndex();
  ~KeyIndex();
  KeyIndex(const KeyIndex&) = delete;
  KeyIndex& operator=(const KeyIndex&) = delete;

  struct PutResult {
    const IndexedKey* key;
    KeyHistory::Life life;
  };
  /// REQUIRES: `revision` is newer than every other in the index
  PutResult Put(std::string_view key, Revision revision);
  using SizeOf = absl::FunctionRef<size_t(KeyHistory::Life life)>;
  /// As Put, and gives the key a size.
  PutResult PutSized(std::string_view key, Revision revision, SizeOf size_of);
  /// Does nothing unless `revision` is the key's newest change, and a put.
  void SetSize(std::string_view key, Revision revision, size_t size);
  /// Frees the memory of all sizes.
  void ForgetSizes();
  /// The sum for the keys that live after the newest change. A key without a size counts as 0.
  /// REQUIRES: !range.single()
  int64_t SumSizes(const KeyRange& range) const;
  /// Null where the key does not live. REQUIRES: as Put
  const IndexedKey* Tombstone(std::string_view key, Revision revision);

  /// As Put, from a record found at start: a key not known yet goes on from the record's `life`.
  PutResult RestorePut(std::string_view key, Revision revision, KeyHistory::Life life);
  /// As Tombstone; a key not known yet is remembered as deleted. Null where it was deleted already.
  const IndexedKey* RestoreTombstone(std::string_view key, Revision revision);

  /// Brings the ways to these keys into the processor's caches, all at once: for restoring many of them,
  /// whose cost is waiting for memory.
  void Prefetch(absl::Span<const std::string_view> keys) const;

  /// What a reader at `at` sees of the key.
  std::optional<Revision> Find(std::string_view key, int64_t at) const;

  /// What is known of the key's past: KeyHistory::Changes.
  std::vector<KeyHistory::Item> Changes(std::string_view key, int64_t before, size_t most) const;

  using Visitor = absl::FunctionRef<bool(const IndexedKey& key, Revision revision)>;
  /// The keys of `range` that live at `at`, in order, until `visit` returns false.
  void ForEach(const KeyRange& range, int64_t at, Visitor visit) const;
  using LifeOf = absl::FunctionRef<KeyHistory::Life()>;
  using LifeVisitor = absl::FunctionRef<bool(const IndexedKey& key, Revision revision, LifeOf life)>;
  /// The same, for a visitor that may ask for the generation of a key as of its revision.
  void ForEachWithLife(const KeyRange& range, int64_t at, LifeVisitor visit) const;
  int64_t Count(const KeyRange& range, int64_t at) const;
  /// How many keys those three look at because something near them changed after `at`, deleted ones included.
  int64_t CountChangedAround(const KeyRange& range, int64_t at) const;

  /// `is_live`: a reader at `at` sees this revision.
  using RevisionVisitor = absl::FunctionRef<bool(const IndexedKey& key, KeyHistory::Item item, bool is_live)>;
  /// Visits all revisions up to `at` of the keys in `range`, including deleted keys, by key and oldest first,
  /// until `visit` returns false. For the key `range.key`, starts at the main revision `from`.
  /// REQUIRES: !range.single(); from >= 0
  void ForEachRevision(const KeyRange& range, int64_t from, int64_t at, RevisionVisitor visit) const;

  using ChangesVisitor = absl::FunctionRef<void(std::span<const KeyHistory::Item> changes)>;
  /// Visits the changes from the main revision `from` on, for each key of `range` that has any. Subtracts the
  /// entries of the nodes that it passes from `work_left`, and returns false once that is negative.
  bool ForEachChangedKey(const KeyRange& range, int64_t from, int64_t& work_left, ChangesVisitor visit) const;

  /// Gets the revisions that a key has lost, and the rest of its history, which may be null.
  using OnDropped = absl::FunctionRef<void(std::string_view key, std::span<const KeyHistory::Item> dropped,
                                           const KeyHistory* rest)>;
  /// Drops what no reader at `at` or later sees (KeyHistory::Compact) from the keys behind `*cursor`, looking
  /// at about `max_keys` keys that have a history, and moves the cursor (start with ""). False where it came
  /// to the end.
  bool CompactSome(
      int64_t at, size_t max_keys, std::string* cursor, std::vector<KeyHistory::Item>* dropped,
      OnDropped on_dropped = [](auto...) {});

  /// For every key from `*cursor` on, about `max_keys` of them, the newest revision <= at, tombstones
  /// included. False where it came to the end.
  bool NewestSome(int64_t at, size_t max_keys, std::string* cursor,
                  absl::FunctionRef<void(KeyHistory::Item)> visit) const;

  void Swap(KeyIndex& other) {
    std::swap(root_, other.root_);
    std::swap(key_count_, other.key_count_);
  }

  int64_t live_count() const;
  size_t key_count() const { return key_count_; }  ///< deleted ones included

  void CheckInvariants() const;

 private:
  struct Slot;
  struct Node;
  struct Leaf;
  struct Inner;
  struct Path;
  struct Bounds;
  struct Place;

  Leaf* Descend(std::string_view key, Path* path) const;
  const Slot* FindSlot(std::string_view key) const;
  Place FindOrInsert(std::string_view key, Path* path);
  void SplitLeaf(Path* path, Leaf* leaf, int position);
  void InsertChild(Path* path, int level, IndexedKey* separator, Node* right);
  PutResult PutOrRestore(std::string_view key, Revision revision, KeyHistory::Life life,
                         const SizeOf* size_of = nullptr);
  void CompactLeaf(Leaf* leaf, int64_t at, std::vector<KeyHistory::Item>* dropped, OnDropped on_dropped);
  void RemoveEmptyLeaf(const Path& path);
  void JoinLeaf(const Path& path);
  static void JoinInner(const Path& path, int level);
  void LowerRoot();

  /// `visit` gets the key, its revision and its slot.
  void ForEachSlot(const KeyRange& range, int64_t at, const auto& visit) const;
  static bool VisitNode(const Node* node, const Bounds& bounds, int64_t at, const auto& visit);
  static bool VisitChangedNode(const Node* node, const Bounds& bounds, int64_t from, int64_t& work_left,
                               ChangesVisitor visit);
  static int64_t CountNode(const Node* node, const Bounds& bounds, int64_t at);
  static int64_t CountChangedNode(const Node* node, const Bounds& bounds, int64_t at);
  static int64_t SumSizesOfNode(const Node* node, const Bounds& bounds);
  static void ForgetSizesOfNode(Node* node);
  static void Destroy(Node* node);
  static size_t CheckNode(const Node* node, const IndexedKey* lower, const IndexedKey* upper);

  Node* root_;
  size_t key_count_ = 0;
};

}  // namespace kvorum::mvcc
