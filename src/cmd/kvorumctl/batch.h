#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "cmd/cli/connection.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {

inline constexpr size_t kMaxBatchBytes = size_t{1} << 20;

/// Groups writes into transactions of at most `max_ops` operations and a megabyte. A larger value gets a
/// separate transaction. A key may be written only once between two flushes.
class Batch {
 public:
  Batch(cli::Connection& to, size_t max_ops, cli::Within within = cli::Within::kCommandTimeout)
      : to_(to), max_ops_(max_ops), within_(within), guards_(within == cli::Within::kAnyTime) {}

  absl::Status Put(std::string key, std::string value);
  absl::Status Delete(std::string key);
  /// Writes the pending operations. Also call this at the end.
  absl::Status Flush();
  /// A retried put may still be applied after the key was deleted, and no guard can detect that. Deletes such
  /// keys again. Call this periodically, after a flush.
  absl::Status DeleteGhosts();

  uint64_t written() const { return written_; }

 private:
  absl::Status MakeRoomFor(size_t bytes);
  void SetGuards();
  void NoteGhosts(bool is_repeated);
  void NoteLastPut();
  absl::StatusOr<bool> HasSameHistory(const etcdserverpb::ResponseHeader& header);

  struct Ghost {
    MonotonicTime until{};
    bool is_deleted = false;
  };

  cli::Connection& to_;
  const size_t max_ops_;
  const cli::Within within_;
  bool guards_;
  // From the last response.
  uint64_t cluster_ = 0;
  int64_t revision_ = 0;
  MonotonicTime answered_{};
  etcdserverpb::RangeRequest last_put_;  // reads back the last put
  bool is_last_put_deleted_ = false;
  etcdserverpb::TxnRequest request_;
  std::map<std::string, Ghost> ghosts_;
  size_t bytes_ = 0;
  uint64_t written_ = 0;
};

/// The range of all keys with a prefix.
etcdserverpb::RangeRequest PrefixRange(const std::string& prefix);

}  // namespace kvorum::ctl
