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
#include "archive/format/catalog.h"
#include "archive/format/codec.h"
#include "archive/format/link.h"
#include "base/ids.h"
#include "raft/types.h"

namespace kvorum::archive {

/// Entries that follow one another, with marks that say when they were ordered: each speaks of those behind
/// the one before it.
struct LogPart {
  std::vector<raft::Entry> entries;
  std::vector<Position> marks;     ///< Invariant: the last one is the last entry's
  std::optional<Link> previous{};  ///< the first releases wrote none

  /// Of the entry `index`, which is one of them or the one before.
  Link LinkAt(uint64_t index) const;
};

/// Some of them in the form that the object has them in.
struct LogChunk {
  uint64_t first = 0;  ///< 0: there is none yet
  uint64_t last = 0;
  std::string encoded;

  /// REQUIRES: `entry` follows the last one
  void Append(const raft::Entry& entry);
  /// As long as an object's body is compressed at a time.
  bool IsFull() const;
  /// REQUIRES: `index` is one of them, but not the last
  void DropTo(uint64_t index);
  /// In order, up to the entry `index`.
  void ForEach(uint64_t index,
               absl::FunctionRef<void(raft::EntryType, raft::Term, std::string_view)> visit) const;
};

/// Each follows the one before.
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
/// The entries that follow `*tip`, with the times of their stamps. Moves `*tip` to their end, where the store
/// is at `revision`. REQUIRES: there are any
EncodedLog Continue(Tip* tip, Chunks chunks, int64_t revision);

/// The object for them. REQUIRES: there are any
std::string EncodeLog(ClusterId cluster, const EncodedLog& log, Codec codec = Codec::kDeflate);
/// Errors: DataLoss for what is damaged, or another cluster's.
absl::StatusOr<LogPart> DecodeLog(ClusterId cluster, std::string_view object);
/// The same for what was read under the name of `piece`, which it has to fit.
absl::StatusOr<LogPart> DecodeLog(ClusterId cluster, const LogPiece& piece, std::string_view object);

kvorumpb::Mark MessageOf(const Position& at);
Position PositionOf(const kvorumpb::Mark& mark);

}  // namespace kvorum::archive
