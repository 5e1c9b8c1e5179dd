#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "store/backend/lmdb_page.h"

namespace kvorum::backend {

/// Walks over LMDB's trees in a corrupt file, and goes on past the pages that TreeCheck would reject.
/// Whatever the bytes are, each page is visited at most once, and nothing outside of the file is read.
class SalvageWalker {
 public:
  /// Borrows the descriptor.
  SalvageWalker(int descriptor, uint64_t file_bytes, size_t page_bytes)
      : descriptor_(descriptor), file_bytes_(file_bytes), page_bytes_(page_bytes) {}

  struct Node {
    std::string_view key;
    uint64_t value_offset = 0;  ///< in the file
    uint32_t value_bytes = 0;
    /// The whole leaf is below the range that the branch pages assign, as after a lost write of a page.
    bool is_out_of_range = false;
  };
  /// Visits the nodes of the leaves in order, and null for each node or page that cannot be read.
  void Walk(const lmdb::Tree& tree, absl::FunctionRef<void(const Node*)> visit);
  /// Treats the pages that `free_pages` lists as unreadable. They hold old records with valid checksums.
  void ExcludeFreePages(const lmdb::Tree& free_pages);
  /// Visits the nodes of the leaves up to `last_page` that no Walk has reached, as after the loss of a branch
  /// page. Visits nothing unless ExcludeFreePages has read the whole list.
  void WalkOrphans(uint64_t last_page, absl::FunctionRef<void(const Node*)> visit);
  /// As Read, but unreadable pages count as zeros. Empty if the bytes are outside of the file.
  std::string ReadPadded(uint64_t offset, size_t bytes) const;
  /// Null if the bytes cannot be read.
  std::optional<std::string> Read(uint64_t offset, size_t bytes) const;

 private:
  void WalkPage(uint64_t number, int depth, lmdb::KeyRange range, absl::FunctionRef<void(const Node*)> visit);
  std::optional<Node> LocateValue(const lmdb::Page::Node& stored, uint64_t page_number) const;

  const int descriptor_;
  const uint64_t file_bytes_;
  const size_t page_bytes_;
  absl::flat_hash_set<uint64_t> excluded_;  ///< pages that are free or were visited
  bool knows_free_pages_ = false;
};

/// If flipping one bit of `key` or of `stored` makes the checksum at the end of `stored` fit, does that and
/// returns true. Gives up on records over 128 KiB, where other corruption too often looks like one bit.
bool CorrectOneBit(std::string& key, std::string& stored);
/// Whether `stored` ends with the checksum of `key` and the rest.
bool HasValidChecksum(std::string_view key, std::string_view stored);

}  // namespace kvorum::backend
