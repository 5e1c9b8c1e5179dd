// The sizes of keys in KeyIndex.

#include "store/mvcc/key_index.h"
#include "store/mvcc/key_index_path.h"

namespace kvorum::mvcc {

KeyIndex::PutResult KeyIndex::PutSized(std::string_view key, Revision revision, SizeOf size_of) {
  return PutOrRestore(key, revision, {.created = revision.main, .version = 1}, &size_of);
}

void KeyIndex::SetSize(std::string_view key, Revision revision, size_t size) {
  Path path{};
  Leaf* const leaf = Descend(key, &path);
  const int position = leaf->Find(key);
  if (position >= 0 && leaf->slots[position].Find(INT64_MAX) == revision) path.SetSize(leaf, position, size);
}

void KeyIndex::ForgetSizes() { ForgetSizesOfNode(root_); }

void KeyIndex::ForgetSizesOfNode(Node* node) {
  if (node->leaf) return static_cast<Leaf*>(node)->sizes.reset();
  auto* const inner = static_cast<Inner*>(node);
  for (int i = 0; i < inner->count; ++i) {
    inner->bytes[i] = 0;
    ForgetSizesOfNode(inner->children[i]);
  }
}

int64_t KeyIndex::SumSizes(const KeyRange& range) const {
  KVORUM_CHECK(!range.single());
  return SumSizesOfNode(root_, {.from = &range.key, .to = range.open_ended() ? nullptr : &range.end});
}

int64_t KeyIndex::SumSizesOfNode(const Node* node, const Bounds& bounds) {
  bool equal = false;
  const int end = bounds.to == nullptr ? node->count : node->LowerBound(*bounds.to, &equal);
  if (node->leaf) {
    const int begin = bounds.from == nullptr ? 0 : node->LowerBound(*bounds.from, &equal);
    return static_cast<const Leaf*>(node)->SumSizes(begin, end);
  }
  const auto* const inner = static_cast<const Inner*>(node);
  const int begin = bounds.from == nullptr ? 0 : inner->ChildOf(*bounds.from);
  int64_t sum = 0;
  for (int i = begin; i < end; ++i) {
    const Bounds of_child{.from = i == begin ? bounds.from : nullptr,
                          .to = i == end - 1 ? bounds.to : nullptr};
    const bool is_whole = of_child.from == nullptr && of_child.to == nullptr;
    sum += is_whole ? inner->bytes[i] : SumSizesOfNode(inner->children[i], of_child);
  }
  return sum;
}

}  // namespace kvorum::mvcc
