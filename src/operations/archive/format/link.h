#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "consensus/raft/types.h"
#include "proto/archive.pb.h"

namespace kvorum::archive {

/// Identifies a Raft log up to one entry, so that diverged histories can be told apart.
///
/// Index and term are not enough, because a cluster reuses both after a restore or --force-new-cluster. But
/// request IDs are never reused, so two logs with the same request at the same index agree up to that index.
struct Link {
  uint64_t index = 0;
  uint64_t term = 0;
  uint64_t witness = 0;      ///< the index of the last request; 0: not known
  uint32_t digest = 0;       ///< checksum of the entries from the witness on
  int64_t unix_seconds = 0;  ///< from apply::LogClock; not part of the identity
  /// `digest` covers the redacted witness. If that has lost a password, this is the digest of the original,
  /// as archives up to release 1.1.0 have it. Never stored.
  std::optional<uint32_t> unredacted_digest{};

  bool operator==(const Link&) const = default;
};
Link LinkOf(const kvorumpb::LogLink& message);
kvorumpb::LogLink MessageOf(const Link& link);

enum class HistoryMatch : uint8_t { kSame, kDifferent, kUnknown };
/// Whether two links belong to the same history. REQUIRES: both have the same index
HistoryMatch Compare(const Link& a, const Link& b);

/// Computes the Link of a log incrementally, entry by entry.
class Chain {
 public:
  explicit Chain(const Link& from) : link_(from) {}

  /// `data` must stay valid until the next request is added or link() is called.
  /// REQUIRES: the entry directly follows the previous one
  void Add(raft::EntryType type, raft::Term term, std::string_view data);
  void Add(std::span<const raft::Entry> entries);
  const Link& link();
  int64_t unix_seconds() const { return link_.unix_seconds; }

 private:
  Link link_;
  std::string_view witness_;  ///< not hashed yet, because most requests never need a digest
};

}  // namespace kvorum::archive
