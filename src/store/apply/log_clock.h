#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "consensus/raft/types.h"

namespace kvorum::apply {

// Timestamps in the Raft log (docs/internals/formats.md, "Times"). A leader stamps the first request of each
// term and of each second with the wall clock. etcd and the first releases ignore stamps, and write none.

/// Prepends a stamp to an entry's data.
Bytes Stamped(const Bytes& data, int64_t unix_seconds);
std::optional<int64_t> StampOf(std::string_view data);

/// Unlike other entries, a request has an ID, so two logs never contain the same request by chance.
inline bool IsRequest(raft::EntryType type, std::string_view data) {
  return type == raft::EntryType::kNormal && !data.empty();
}

/// The leader's time at one position in the Raft log.
struct LogClock {
  uint64_t term = 0;
  int64_t unix_seconds = 0;  ///< 0: not known

  /// Advances to the next entry. Returns whether the entry has a stamp or begins a term.
  bool Advance(raft::Term entry_term, raft::EntryType type, std::string_view data);
};

}  // namespace kvorum::apply
