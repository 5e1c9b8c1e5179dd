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
  Batch(cli::Connection& to, size_t max_ops, cli::TimeLimit time_limit = cli::TimeLimit::kCommandTimeout)
      : to_(to),
        max_ops_(max_ops),
        time_limit_(time_limit),
        guards_(time_limit == cli::TimeLimit::kRetryForever) {}

  /// Makes a flush fail instead of writing a key that was created or changed after `revision`.
  void SpareChangesAfter(int64_t revision) { spared_after_ = revision; }

  absl::Status Put(std::string key, std::string value);
  absl::Status Delete(std::string key);
  /// Writes the pending operations. Also call this at the end.
  absl::Status Flush();
  /// A retried put may still be applied after the key was deleted, and no guard can detect that. Deletes such
  /// keys again. Call this periodically, after a flush.
  absl::Status UndoLatePuts();

  uint64_t written() const { return written_; }

 private:
  absl::Status FlushIfFull(size_t bytes);
  void SetGuards();
  void NoteLatePuts(bool is_retried);
  void NoteLastPut();
  absl::StatusOr<bool> HasSameHistory(const etcdserverpb::ResponseHeader& header);

  struct LatePut {
    MonotonicTime until{};
    bool is_deleted = false;
  };

  cli::Connection& to_;
  const size_t max_ops_;
  const cli::TimeLimit time_limit_;
  bool guards_;
  int64_t spared_after_ = 0;  // 0: any key may be replaced
  // From the last response.
  uint64_t cluster_ = 0;
  int64_t revision_ = 0;
  MonotonicTime answered_{};
  etcdserverpb::RangeRequest last_put_;  // reads back the last put
  bool is_last_put_deleted_ = false;
  etcdserverpb::TxnRequest request_;
  std::map<std::string, LatePut> late_puts_;
  size_t bytes_ = 0;
  uint64_t written_ = 0;
};

/// The condition that a key was last written at `revision`, or is missing if that is 0.
etcdserverpb::Compare HasModRevision(const std::string& key, int64_t revision);

/// The condition that a key is missing, or was last written at `revision` or earlier.
etcdserverpb::Compare UnchangedAfter(const std::string& key, int64_t revision);

/// The range of all keys with a prefix.
etcdserverpb::RangeRequest PrefixRange(const std::string& prefix);

}  // namespace kvorum::ctl
