#include "store/v2store/tree.h"

#include <algorithm>

#include "base/check.h"
#include "base/utf8.h"
#include "store/v2store/path.h"

namespace kvorum::v2store {
namespace {

std::string_view LastName(std::string_view path) { return path.substr(path.rfind('/') + 1); }

/// Of `top` and all nodes below. `parent_bytes` is the escaped size of the parent's path, or 0 for the root.
uint64_t BytesOfSubtree(size_t parent_bytes, const Node& top) {
  uint64_t bytes = 0;
  size_t path_bytes = parent_bytes;
  const auto step = [](const Node& node) { return node.name().empty() ? 0 : 1 + EscapedSize(node.name()); };
  Node::Walk(
      top,
      [&](const Node& node) {
        path_bytes += step(node);
        bytes += Tree::BytesOf(path_bytes, EscapedSize(node.value().view()));
        return true;
      },
      [&](const Node& node) { path_bytes -= step(node); });
  return bytes;
}

constexpr uint8_t kUnicodeEscapeBytes = 6;

/// The escaped size of an ASCII character. Has no branches, so that the compiler can vectorise a loop.
constexpr uint8_t EscapedAsciiSize(uint8_t byte) {
  const int quoted = (byte == '"') + (byte == '\\');
  const int named = (byte == '\n') + (byte == '\r') + (byte == '\t');
  const int numbered = (byte < 0x20) - named + (byte == '<') + (byte == '>') + (byte == '&');
  return 1 + quoted + named + numbered * (kUnicodeEscapeBytes - 1);
}

}  // namespace

size_t EscapedSize(std::string_view text) {
  constexpr size_t kBlockBytes = 32;
  size_t size = 0;
  while (!text.empty()) {
    if (text.size() >= kBlockBytes) {
      uint8_t block_size = 0;
      uint8_t all_bits = 0;
      for (size_t at = 0; at < kBlockBytes; ++at) {
        block_size += EscapedAsciiSize(text[at]);
        all_bits |= text[at];
      }
      if (all_bits < 0x80) {
        size += block_size;
        text.remove_prefix(kBlockBytes);
        continue;
      }
    }
    size_t length = 1;
    if (static_cast<uint8_t>(text.front()) < 0x80) {
      size += EscapedAsciiSize(text.front());
    } else {
      length = std::max<size_t>(Utf8SequenceLength(text), 1);
      const bool is_escaped =
          length == 1 || text.starts_with("\xe2\x80\xa8") || text.starts_with("\xe2\x80\xa9");
      size += is_escaped ? kUnicodeEscapeBytes : length;
    }
    text.remove_prefix(length);
  }
  return size;
}

Tree::Tree() : root_(Node::New({.dir = true})) {
  Node* root = Node::Edit(root_);
  for (const char* name : {"0", "1"}) root->Put(Node::New({.name = name, .dir = true}));
  bytes_ = BytesOfSubtree(0, *root_);
}

Tree::Tree(NodeRef root) : root_(std::move(root)), bytes_(BytesOfSubtree(0, *root_)) {
  KVORUM_CHECK(root_->dir());
  ForEachExpiring("/", *root_, [this](std::string_view path, WallTime at) {
    if (!IsReadOnly(path)) expiring_.insert({at, std::string(path)});
  });
}

Tree::Found Tree::Find(std::string_view path) const {
  const Node* node = root_.get();
  size_t length = 1;
  for (PathNames names(path); names.Next();) {
    if (!node->dir()) return {nullptr, ErrorCode::kNotDir, path.substr(0, length)};
    node = node->Child(names.name());
    if (node == nullptr) return {nullptr, ErrorCode::kKeyNotFound, names.prefix()};
    length = names.prefix().size();
  }
  return {node, ErrorCode::kKeyNotFound, {}};
}

Node* Tree::EditParent(std::string_view path, uint64_t index) {
  Node* directory = Node::Edit(root_);
  for (PathNames names(path); names.Next() && !names.last();) {
    Node* next = directory->EditChild(names.name());
    if (next == nullptr) {
      directory->Put(Node::New(
          {.name = std::string(names.name()), .dir = true, .created_index = index, .modified_index = index}));
      next = directory->EditChild(names.name());
      bytes_ += BytesOf(EscapedSize(names.prefix()), 0);
    }
    directory = next;
  }
  return directory;
}

void Tree::Put(std::string_view path, Node::Fields fields) {
  Node* parent = EditParent(path, fields.modified_index);
  fields.name = LastName(path);
  const std::optional<WallTime> expires = fields.expires;
  const size_t path_bytes = EscapedSize(path);
  bytes_ += BytesOf(path_bytes, EscapedSize(fields.value.view()));
  const NodeRef old = parent->Put(Node::New(std::move(fields)));
  if (old) {
    bytes_ -= BytesOf(path_bytes, EscapedSize(old->value().view()));
    KVORUM_CHECK(!old->dir());
    if (old->expires()) expiring_.erase({*old->expires(), std::string(path)});
  }
  if (expires) expiring_.insert({*expires, std::string(path)});
}

NodeRef Tree::Remove(std::string_view path) {
  NodeRef removed = EditParent(path, 0)->Take(LastName(path));
  bytes_ -= BytesOfSubtree(EscapedSize(path.substr(0, path.rfind('/'))), *removed);
  if (!expiring_.empty()) Forget(path, *removed);
  return removed;
}

void Tree::Forget(std::string_view path, const Node& node) {
  ForEachExpiring(path, node, [this](std::string_view at, WallTime time) {
    expiring_.erase({time, std::string(at)});
  });
}

void Tree::SetDirectoryExpires(std::string_view path, std::optional<WallTime> expires) {
  Node* directory = EditParent(path, 0)->EditChild(LastName(path));
  if (directory->expires()) expiring_.erase({*directory->expires(), std::string(path)});
  if (expires) expiring_.insert({*expires, std::string(path)});
  directory->SetExpires(expires);
}

}  // namespace kvorum::v2store
