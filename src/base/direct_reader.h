#pragma once

#include <linux/aio_abi.h>

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <vector>

#include "absl/functional/any_invocable.h"

namespace kvorum {

/// A read from a file that was opened with O_DIRECT.
struct DirectRead {
  /// Applies to the offset, and to the buffer's address and size.
  static constexpr size_t kAlignment = 4096;

  int fd = -1;
  uint64_t offset = 0;
  std::span<char> buffer;
  bool filled = false;  ///< the result: all of the buffer was read
};

/// Runs many direct reads concurrently, without threads. Uses Linux's io_submit, because containers usually
/// forbid io_uring. Not thread-safe.
class DirectReader {
 public:
  static constexpr size_t kMaxInFlight = 128;

  /// Returns null if the kernel refuses, for example because fs.aio-max-nr is used up.
  static std::unique_ptr<DirectReader> New();
  /// Waits for the reads in flight, and drops all callbacks.
  ~DirectReader();
  DirectReader(const DirectReader&) = delete;
  DirectReader& operator=(const DirectReader&) = delete;

  /// Queues a read for Submit. Submit, Collect or Finish calls `done`, if set, when the read has succeeded or
  /// failed.
  /// REQUIRES: `read` lives until then
  void Add(DirectRead* read, absl::AnyInvocable<void()> done = nullptr);
  /// Starts as many queued reads as there are free slots. One batch is much cheaper than single submissions.
  void Submit();
  /// For epoll: has an edge whenever a read ends.
  int event_fd() const { return event_fd_; }
  /// Calls the callbacks of the reads that have ended, and submits. Does not wait.
  void Collect();
  /// Submits, and waits until all have ended.
  void Finish();

 private:
  struct Job {
    DirectRead* read = nullptr;
    absl::AnyInvocable<void()> done;
  };

  DirectReader(aio_context_t context, int event_fd);
  size_t in_flight() const { return kMaxInFlight - free_slots_.size(); }
  /// Waits for `min_reads` reads to end, unless a signal arrives.
  void ReapCompleted(size_t min_reads);

  const aio_context_t context_;
  const int event_fd_;
  std::deque<Job> waiting_;
  std::vector<Job> slots_;
  std::vector<size_t> free_slots_;
};

}  // namespace kvorum
