#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "base/compression/entry_codec.h"
#include "consensus/raft/types.h"
#include "consensus/wal/segments.h"

namespace kvorum::wal {

/// Reads consecutive entries from a WAL that is being written, in constant memory. Not thread-safe.
class EntryCursor {
 public:
  /// The term of each wanted entry. The WAL may also have replaced entries with the same indexes.
  using TermOf = absl::FunctionRef<raft::Term(raft::Index)>;

  /// Borrows `env`.
  EntryCursor(Env* env, std::string directory, raft::Index first)
      : env_(*env), directory_(std::move(directory)), next_(first) {}

  /// The next entries up to `last`, ending with the one that reaches `max_bytes`. Errors, which are final:
  /// NotFound if they were purged; DataLoss. REQUIRES: the entries up to `last` are durable
  absl::StatusOr<std::vector<raft::Entry>> Read(raft::Index last, uint64_t max_bytes, TermOf term_of);

 private:
  absl::Status NextSegment();
  /// Returns the record's entry, or nullopt if another entry is expected next.
  absl::StatusOr<std::optional<raft::Entry>> Take(std::string_view record, TermOf term_of);

  Env& env_;
  const std::string directory_;
  raft::Index next_;
  Segment segment_;  // without a name before the first read
  uint64_t offset_ = 0;
  uint32_t crc_ = 0;
  compression::EntryDecoder decoder_;
};

}  // namespace kvorum::wal
