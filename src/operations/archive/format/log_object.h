#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/ids.h"
#include "consensus/raft/types.h"
#include "operations/archive/format/catalog.h"
#include "operations/archive/format/codec.h"
#include "operations/archive/format/link.h"

namespace kvorum::archive {

/// Consecutive entries, with marks that tell when they were ordered. Each mark covers the entries after the
/// previous mark, up to its own index.
struct LogPart {
  std::vector<raft::Entry> entries;
  std::vector<Position> marks;     ///< Invariant: the last mark has the last entry's index
  std::optional<Link> previous{};  ///< absent in objects from early releases

  /// Returns the link at `index`, which must be one of the entries or directly precede them.
  Link LinkAt(uint64_t index) const;
};

/// Consecutive entries, encoded as in the body of an object.
struct LogChunk {
  uint64_t first = 0;  ///< 0 while the chunk is empty
  uint64_t last = 0;
  std::string encoded;

  /// REQUIRES: `entry` follows the last one
  void Append(const raft::Entry& entry);
  /// Whether the chunk has reached the size of one compression block.
  bool IsFull() const;
  /// Drops the entries up to `index`. REQUIRES: `index` is in the chunk, and is not its last entry
  void DropTo(uint64_t index);
  /// Visits the entries in order, up to the entry `index`.
  void ForEach(uint64_t index,
               absl::FunctionRef<void(raft::EntryType, raft::Term, std::string_view)> visit) const;
};

/// Consecutive chunks, without gaps.
using Chunks = std::vector<std::shared_ptr<const LogChunk>>;
Chunks ToChunks(std::span<const raft::Entry> entries);

/// Where a log ends.
struct Tip {
  Link link;
  Position at;
};

/// Entries that are ready to become an object.
struct EncodedLog {
  Chunks chunks;
  std::vector<Position> marks;  ///< as LogPart's
  std::optional<Link> previous;
};
/// Encodes the entries that follow `*tip`, with the times from their stamps and without credentials. Advances
/// `*tip` to the last entry, at which the store has `revision`. REQUIRES: `chunks` is not empty
EncodedLog Continue(Tip* tip, Chunks chunks, int64_t revision);

/// Returns the content of the object for `log`. REQUIRES: `log` is not empty
std::string EncodeLog(ClusterId cluster, const EncodedLog& log, Codec codec = Codec::kDeflate);
/// Errors: DataLoss if the object is corrupt or belongs to another cluster.
absl::StatusOr<LogPart> DecodeLog(ClusterId cluster, std::string_view object);
/// Like the overload above, but also checks that the content matches the name of `piece`.
absl::StatusOr<LogPart> DecodeLog(ClusterId cluster, const LogPiece& piece, std::string_view object);

kvorumpb::Mark MessageOf(const Position& at);
Position PositionOf(const kvorumpb::Mark& mark);

}  // namespace kvorum::archive
