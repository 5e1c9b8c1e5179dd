#pragma once

#include <sys/socket.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/io_executor.h"

namespace kvorum::http {

class ByteStream;

/// Work that is deferred to the end of a turn, and thus batched over the turn's events.
class TurnEnd {
 public:
  virtual ~TurnEnd() = default;
  virtual void OnTurnEnd() = 0;
};

/// Connects a socket. On its loop only.
class Connector {
 public:
  using Done = absl::AnyInvocable<void(int error)>;

  /// Cancels.
  virtual ~Connector() = default;
  /// Cancels any pending attempt and connects. Unless cancelled, calls `done` with 0 or an errno, never
  /// inside this call. `done` may own the connector.
  virtual void Start(const sockaddr* address, socklen_t size, Done done) = 0;
  /// Also closes a connected socket that was not taken.
  virtual void Cancel() = 0;
  /// REQUIRES: `done` was called with 0
  virtual std::unique_ptr<ByteStream> Take() = 0;
};

/// An I/O thread with name resolution and sockets: a SystemLoop, or the simulator's loop. All work for a
/// connection runs on that connection's loop, without locks.
class Loop : public IoExecutor {
 public:
  /// Runs `task` in a separate turn, after pending input and posted tasks. On the loop only. If the thread
  /// has ended, the task is eventually destroyed.
  virtual void PutOff(Task task) = 0;
  /// Returns when `task` has run, or was dropped because the loop has ended. Not from the loop.
  virtual void RunAndWait(Task task) = 0;

  using Addresses = absl::StatusOr<std::vector<std::string>>;
  /// As LookupHostOn of host_lookup.h. On the loop only.
  virtual void LookupHost(const std::string& host, absl::AnyInvocable<void(const Addresses&)> done) = 0;
  virtual std::unique_ptr<Connector> NewConnector() = 0;

  /// True on the loop's own thread.
  bool InThread() const;

  /// Calls `work->OnTurnEnd()` at the end of this turn, or when the outermost `Turn` ends. On the loop only.
  void AtTurnEnd(std::shared_ptr<TurnEnd> work);

  /// A scope that counts as one turn. All code on a loop runs inside a Turn.
  class Turn {
   public:
    explicit Turn(Loop& loop) : loop_(loop) { ++loop_.turn_depth_; }
    ~Turn() {
      if (loop_.turn_depth_ == 1) loop_.RunTurnEnds();
      --loop_.turn_depth_;
    }
    Turn(const Turn&) = delete;
    Turn& operator=(const Turn&) = delete;

   private:
    Loop& loop_;
  };

 protected:
  /// Marks the calling thread as the loop's thread for a scope.
  class OwnThread {
   public:
    explicit OwnThread(const Loop* loop);
    ~OwnThread();
    OwnThread(const OwnThread&) = delete;
    OwnThread& operator=(const OwnThread&) = delete;

   private:
    const Loop* const before_;
  };

  /// For a loop that has ended.
  std::vector<std::shared_ptr<TurnEnd>> TakeTurnEnds() { return std::exchange(turn_ends_, {}); }

 private:
  void RunTurnEnds();

  int turn_depth_ = 0;
  std::vector<std::shared_ptr<TurnEnd>> turn_ends_;
  std::vector<std::shared_ptr<TurnEnd>> running_turn_ends_;  // a member, so that the capacity is reused
};

}  // namespace kvorum::http
