#include "backend/loose_tree.h"

#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cerrno>

#include "backend/backend_format.h"
#include "base/crc32c.h"

namespace kvorum::backend {
namespace {

using lmdb::Load;

constexpr int kMaxDepth = 32;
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

/// The key of the node whose offset stands at `at`; empty if that is malformed.
std::string_view KeyAt(std::string_view page, size_t at) {
  const size_t offset = Load<uint16_t>(page, at).value_or(0);
  const std::optional<lmdb::NodeHead> head = Load<lmdb::NodeHead>(page, offset);
  return head && offset >= sizeof(lmdb::PageHead) ? page.substr(offset + sizeof(*head), head->key_bytes) : "";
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
  // A CRC is linear: a flipped bit changes it by a value that depends only on the bit's distance from the
  // end.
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

std::optional<std::string> LooseTrees::Read(uint64_t offset, size_t bytes) const {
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

std::string LooseTrees::ReadPadded(uint64_t offset, size_t bytes) const {
  std::string content;
  if (offset > file_bytes_ || bytes > file_bytes_ - offset) return content;
  while (content.size() < bytes) {
    const uint64_t at = offset + content.size();
    const size_t piece = std::min<size_t>(bytes - content.size(), page_bytes_ - at % page_bytes_);
    content += Read(at, piece).value_or(std::string(piece, '\0'));
  }
  return content;
}

void LooseTrees::Walk(const lmdb::Tree& tree, absl::FunctionRef<void(const Node*)> visit) {
  if (tree.root != lmdb::kNoPage) WalkPage(tree.root, 0, {}, visit);
}

void LooseTrees::ExcludeFreePages(const lmdb::Tree& free_pages) {
  uint64_t lists = 0;
  Walk(free_pages, [&](const Node* node) {
    if (node == nullptr) return;
    // A count, and so many page numbers.
    const std::string list = Read(node->value_offset, node->value_bytes).value_or("");
    const uint64_t count = Load<uint64_t>(list).value_or(0);
    for (uint64_t i = 1; i <= count && i < list.size() / sizeof(uint64_t); ++i)
      taken_.insert(Load<uint64_t>(list, i * sizeof(uint64_t)).value_or(0));
    if (count > 0 && count < list.size() / sizeof(uint64_t)) ++lists;
  });
  knows_free_pages_ = lists == free_pages.entries && (lists > 0 || free_pages.root == lmdb::kNoPage);
}

void LooseTrees::WalkOrphans(uint64_t last_page, absl::FunctionRef<void(const Node*)> visit) {
  for (uint64_t number = 0; knows_free_pages_ && number <= last_page && number < file_bytes_ / page_bytes_;
       ++number) {
    if (taken_.contains(number)) continue;
    const auto head = Load<lmdb::PageHead>(Read(number * page_bytes_, sizeof(lmdb::PageHead)).value_or(""));
    if (head && head->number == number && head->flags == lmdb::kLeafPage) WalkPage(number, 0, {}, visit);
  }
}

void LooseTrees::WalkPage(uint64_t number, int depth, Range range,
                          absl::FunctionRef<void(const Node*)> visit) {
  const bool is_new = depth < kMaxDepth && number < file_bytes_ / page_bytes_ && taken_.insert(number).second;
  const std::string page = is_new ? Read(number * page_bytes_, page_bytes_).value_or("") : "";
  const lmdb::PageHead head = Load<lmdb::PageHead>(page).value_or(lmdb::PageHead{});
  const bool is_branch = head.flags == lmdb::kBranchPage;
  // The records of a leaf have checksums, so one wrong field of its header does no harm.
  const bool is_leaf = head.flags == lmdb::kLeafPage || (!is_branch && head.number == number && number > 1);
  // A misdirected write has put another page here, whose records have valid checksums too.
  const bool is_misplaced =
      std::popcount(head.number ^ number) > 1 && head.number > 1 && head.number < file_bytes_ / page_bytes_;
  if (page.empty() || is_misplaced || !(is_branch || is_leaf)) return visit(nullptr);
  const size_t end = std::min<size_t>(head.offsets_end, page.size());
  // A corrupt key in a branch page usually gives an impossible range, or one that excludes only some records.
  // The last range has no end, but its key is a copy of the leaf's first key.
  const bool is_below_range =
      end > sizeof(head) && KeyAt(page, end - 2) < range.from &&
      (range.to.empty() ? !DiffersInOneBit(KeyAt(page, sizeof(head)), range.from) : range.from < range.to);
  for (size_t at = sizeof(head); at < end; at += 2) {
    const size_t offset = Load<uint16_t>(page, at).value_or(0);
    const std::optional<lmdb::NodeHead> child = Load<lmdb::NodeHead>(page, offset);
    if (is_branch && child && offset >= sizeof(head)) {
      WalkPage(child->child(), depth + 1,
               {.from = at == sizeof(head) ? range.from : KeyAt(page, at),
                .to = at + 2 < end ? KeyAt(page, at + 2) : range.to},
               visit);
    } else {
      std::optional<Node> node = is_leaf ? NodeAt(page, number, offset) : std::nullopt;
      if (node) node->is_out_of_range = is_below_range && node->key < range.from;
      visit(node ? &*node : nullptr);
    }
  }
}

std::optional<LooseTrees::Node> LooseTrees::NodeAt(std::string_view page, uint64_t number,
                                                   size_t offset) const {
  const std::optional<lmdb::NodeHead> head = Load<lmdb::NodeHead>(page, offset);
  const size_t key_at = offset + sizeof(lmdb::NodeHead);
  if (!head || offset < sizeof(lmdb::PageHead) || head->key_bytes == 0 ||
      key_at + head->key_bytes > page.size())
    return std::nullopt;
  const size_t value_at = key_at + head->key_bytes;
  Node node{.key = page.substr(key_at, head->key_bytes),
            .flags = head->flags,
            .value_offset = number * page_bytes_ + value_at,
            .value_bytes = head->low};
  if (head->flags != lmdb::kOverflowNode)
    return value_at + head->low <= page.size() ? std::optional(node) : std::nullopt;
  node.value_offset = Load<uint64_t>(page, value_at).value_or(0) * page_bytes_ + sizeof(lmdb::PageHead);
  return node;
}

}  // namespace kvorum::backend
