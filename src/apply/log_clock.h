#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/bytes.h"
#include "raft/types.h"

namespace kvorum::apply {

// The time in the log (docs/formats.md, "Times"). A leader stamps the first request of its term, and the
// first of each second, with its wall clock. etcd and the first releases pass over stamps, and write none.

/// The data of an entry, with a stamp before it.
Bytes Stamped(const Bytes& data, int64_t unix_seconds);
std::optional<int64_t> StampOf(std::string_view data);

/// Unlike the other entries, a request has an id, so no other log has the same one by chance.
inline bool IsRequest(raft::EntryType type, std::string_view data) {
  return type == raft::EntryType::kNormal && !data.empty();
}

/// When the requests at one place of the log were ordered.
struct LogClock {
  uint64_t term = 0;
  int64_t unix_seconds = 0;  ///< 0: not known

  /// Goes on to the next entry. Returns whether that has a stamp, or begins a term.
  bool Advance(raft::Term of_term, raft::EntryType type, std::string_view data);
};

}  // namespace kvorum::apply
