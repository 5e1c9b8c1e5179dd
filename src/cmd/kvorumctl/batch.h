#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "cmd/cli/connection.h"
#include "proto/rpc.pb.h"

namespace kvorum::ctl {

inline constexpr size_t kMaxBatchBytes = size_t{1} << 20;

/// Writes many keys by few transactions: each has at most `max_ops` operations and a megabyte, but for a
/// value that is larger alone. What is in one happens at once; a key may be written once between two flushes.
class Batch {
 public:
  Batch(cli::Connection& to, size_t max_ops, cli::Within within = cli::Within::kCommandTimeout)
      : to_(to), max_ops_(max_ops), within_(within), guards_(within == cli::Within::kAnyTime) {}

  absl::Status Put(std::string key, std::string value);
  absl::Status Delete(std::string key);
  /// Writes what waits. To be called at the end, too.
  absl::Status Flush();
  /// A put that had to be repeated may still be applied after the key was deleted, and no guard can see that.
  /// This deletes such keys again. To be called now and then, after a flush.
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
  // Of the last response.
  uint64_t cluster_ = 0;
  int64_t revision_ = 0;
  MonotonicTime answered_{};
  etcdserverpb::RangeRequest last_put_;  // finds it
  bool is_last_put_deleted_ = false;
  etcdserverpb::TxnRequest request_;
  std::map<std::string, Ghost> ghosts_;
  size_t bytes_ = 0;
  uint64_t written_ = 0;
};

/// The range of all keys with a prefix.
etcdserverpb::RangeRequest PrefixRange(const std::string& prefix);

}  // namespace kvorum::ctl
