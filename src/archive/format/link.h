#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "proto/archive.pb.h"
#include "raft/types.h"

namespace kvorum::archive {

/// Names a log up to one entry, so that another history can be told from it.
///
/// Index and term are not enough: a restored or forced cluster uses both again. But a request has an id that
/// is never used again, and logs that have the same request at the same index agree up to there.
struct Link {
  uint64_t index = 0;
  uint64_t term = 0;
  uint64_t witness = 0;      ///< the index of the last request; 0: not known
  uint32_t digest = 0;       ///< of the entries from the witness on
  int64_t unix_seconds = 0;  ///< of apply::LogClock; no part of the name

  bool operator==(const Link&) const = default;
};
Link LinkOf(const kvorumpb::LogLink& message);
kvorumpb::LogLink MessageOf(const Link& link);

enum class Kinship : uint8_t { kSame, kOther, kUnknown };
/// REQUIRES: both are of the same index
Kinship Compare(const Link& a, const Link& b);

/// Follows a log from link to link.
class Chain {
 public:
  explicit Chain(const Link& from) : link_(from) {}

  /// `data` must live until the next request is added, or link() is called. REQUIRES: it is the next entry
  void Add(raft::EntryType type, raft::Term term, std::string_view data);
  void Add(std::span<const raft::Entry> entries);
  const Link& link();
  int64_t unix_seconds() const { return link_.unix_seconds; }

 private:
  Link link_;
  std::string_view witness_;  ///< not in the digest yet: of most requests none is needed
};

}  // namespace kvorum::archive
