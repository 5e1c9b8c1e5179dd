#include "store/backend/salvage_walker.h"

#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>

#include "base/crc32c.h"
#include "store/backend/backend_format.h"

namespace kvorum::backend {
namespace {

using lmdb::Load;

constexpr size_t kMaxCorrectedBytes = size_t{128} << 10;

/// The difference between the stored and the computed checksum. REQUIRES: `stored` is long enough
uint32_t Syndrome(std::string_view key, std::string_view stored) {
  const size_t size = stored.size() - kChecksumBytes;
  return Crc32c(Crc32c(0, key), stored.substr(0, size)) ^ Load<uint32_t>(stored, size).value_or(0);
}

void Flip(char& byte, size_t bit) { byte = static_cast<char>(static_cast<uint8_t>(byte) ^ (1U << bit)); }

bool DiffersInOneBit(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return false;
  int bits = 0;
  for (size_t i = 0; i < a.size(); ++i) bits += std::popcount(static_cast<uint8_t>(a[i] ^ b[i]));
  return bits == 1;
}

}  // namespace

bool HasValidChecksum(std::string_view key, std::string_view stored) {
  return stored.size() >= kChecksumBytes && Syndrome(key, stored) == 0;
}

bool CorrectOneBit(std::string& key, std::string& stored) {
  if (stored.size() < kChecksumBytes || stored.size() > kMaxCorrectedBytes) return false;
  const size_t size = stored.size() - kChecksumBytes;
  const uint32_t syndrome = Syndrome(key, stored);
  if (std::has_single_bit(syndrome)) {  // the checksum itself
    const auto bit = static_cast<size_t>(std::countr_zero(syndrome));
    Flip(stored[size + bit / 8], bit % 8);
    return true;
  }
  // A CRC is linear: the effect of a flipped bit depends only on the bit's distance from the end.
  constexpr uint32_t kPolynomial = 0x82F63B78;
  uint32_t change = 1;
  for (size_t bit = 8 * (key.size() + size); bit-- > 0;) {
    change = (change >> 1U) ^ ((change & 1U) != 0 ? kPolynomial : 0);
    if (change != syndrome) continue;
    Flip(bit / 8 < key.size() ? key[bit / 8] : stored[bit / 8 - key.size()], bit % 8);
    return true;
  }
  return false;
}

std::optional<std::string> SalvageWalker::Read(uint64_t offset, size_t bytes) const {
  if (offset > file_bytes_ || bytes > file_bytes_ - offset) return std::nullopt;
  std::string content(bytes, '\0');
  for (size_t done = 0; done < bytes;) {
    const ssize_t read =
        ::pread(descriptor_, &content[done], bytes - done, static_cast<off_t>(offset + done));
    if (read == 0 || (read < 0 && errno != EINTR)) return std::nullopt;
    done += static_cast<size_t>(std::max<ssize_t>(read, 0));
  }
  return content;
}

std::string SalvageWalker::ReadPadded(uint64_t offset, size_t bytes) const {
  std::string content;
  if (offset > file_bytes_ || bytes > file_bytes_ - offset) return content;
  while (content.size() < bytes) {
    const uint64_t at = offset + content.size();
    const size_t piece = std::min<size_t>(bytes - content.size(), page_bytes_ - at % page_bytes_);
    content += Read(at, piece).value_or(std::string(piece, '\0'));
  }
  return content;
}

void SalvageWalker::Walk(const lmdb::Tree& tree, absl::FunctionRef<void(const Node*)> visit) {
  if (tree.root != lmdb::kNoPage) WalkPage(tree.root, 0, {}, visit);
}

void SalvageWalker::ExcludeFreePages(const lmdb::Tree& free_pages) {
  uint64_t lists = 0;
  Walk(free_pages, [&](const Node* node) {
    if (node == nullptr) return;
    // A count, followed by that many page numbers.
    const std::string list = Read(node->value_offset, node->value_bytes).value_or("");
    const uint64_t count = Load<uint64_t>(list).value_or(0);
    for (uint64_t i = 1; i <= count && i < list.size() / sizeof(uint64_t); ++i)
      excluded_.insert(Load<uint64_t>(list, i * sizeof(uint64_t)).value_or(0));
    if (count > 0 && count < list.size() / sizeof(uint64_t)) ++lists;
  });
  knows_free_pages_ = lists == free_pages.entries && (lists > 0 || free_pages.root == lmdb::kNoPage);
}

void SalvageWalker::WalkOrphans(uint64_t last_page, absl::FunctionRef<void(const Node*)> visit) {
  for (uint64_t number = 0; knows_free_pages_ && number <= last_page && number < file_bytes_ / page_bytes_;
       ++number) {
    if (excluded_.contains(number)) continue;
    const auto head = Load<lmdb::PageHead>(Read(number * page_bytes_, sizeof(lmdb::PageHead)).value_or(""));
    if (head && head->number == number && head->flags == lmdb::kLeafPage) WalkPage(number, 0, {}, visit);
  }
}

void SalvageWalker::WalkPage(uint64_t number, int depth, lmdb::KeyRange range,
                             absl::FunctionRef<void(const Node*)> visit) {
  const bool is_new =
      depth < lmdb::kMaxDepth && number < file_bytes_ / page_bytes_ && excluded_.insert(number).second;
  const std::string bytes = is_new ? Read(number * page_bytes_, page_bytes_).value_or("") : "";
  const lmdb::Page page(bytes);
  const lmdb::PageHead& head = page.head();
  const bool is_branch = head.flags == lmdb::kBranchPage;
  // The records of a leaf have checksums, so one wrong field of its header does no harm.
  const bool is_leaf = head.flags == lmdb::kLeafPage || (!is_branch && head.number == number && number > 1);
  // A misdirected write has put another page here, whose records have valid checksums too.
  const bool is_misplaced =
      std::popcount(head.number ^ number) > 1 && head.number > 1 && head.number < file_bytes_ / page_bytes_;
  if (bytes.empty() || is_misplaced || !(is_branch || is_leaf)) return visit(nullptr);
  // A corrupt key in a branch page usually gives an impossible range, or one that excludes only some records.
  // The last range has no end, but its key is a copy of the leaf's first key.
  const bool is_below_range =
      page.node_count() > 0 && page.last_key() < range.from &&
      (range.to.empty() ? !DiffersInOneBit(page.key(0), range.from) : range.from < range.to);
  for (size_t i = 0; i < page.node_count(); ++i) {
    const std::optional<lmdb::Page::Node> stored = page.node(i);
    if (is_branch && stored) {
      WalkPage(page.child(i), depth + 1, page.ChildRange(i, range), visit);
    } else {
      std::optional<Node> node = stored ? LocateValue(*stored, number) : std::nullopt;
      if (node) node->is_out_of_range = is_below_range && node->key < range.from;
      visit(node ? &*node : nullptr);
    }
  }
}

std::optional<SalvageWalker::Node> SalvageWalker::LocateValue(const lmdb::Page::Node& stored,
                                                              uint64_t page_number) const {
  if (stored.key.empty() || stored.key.size() != stored.head.key_bytes) return std::nullopt;
  Node node{.key = stored.key,
            .value_offset = page_number * page_bytes_ + stored.value_offset(),
            .value_bytes = stored.head.low};
  if (stored.head.flags != lmdb::kOverflowNode)
    return stored.value.size() == node.value_bytes ? std::optional(node) : std::nullopt;
  node.value_offset = Load<uint64_t>(stored.value).value_or(0) * page_bytes_ + sizeof(lmdb::PageHead);
  return node;
}

}  // namespace kvorum::backend
