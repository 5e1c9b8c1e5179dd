#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "net/http/io/loop.h"

namespace kvorum::http {

class Poller;

/// An event loop over real sockets. Each iteration handles a batch of ready sockets (one turn), posted tasks
/// and due timers (one turn), and PutOff tasks (a turn each), and sleeps if there is no work. Posts from
/// other threads share one wake-up. Timers are about 50 µs late, or up to a millisecond before Linux 5.11.
class SystemLoop final : public Loop {
 public:
  /// `name` is the thread's name, at most 15 characters.
  explicit SystemLoop(std::string name);
  /// Stops as `Stop()` does.
  ~SystemLoop() override;

  void Post(Task task) override;
  TimerId PostAt(MonotonicTime deadline, Task task) override;
  void CancelTimer(TimerId timer) override;
  const Clock& clock() const override { return SystemClock(); }
  void Read(DirectRead* read, Task done) override;
  void PutOff(Task task) override;
  void RunAndWait(Task task) override;
  void LookupHost(const std::string& host, absl::AnyInvocable<void(const Addresses&)> done) override;
  std::unique_ptr<Connector> NewConnector() override;

  Poller& poller();

  /// Runs the posted tasks, and then joins the thread. Must not be called from the loop.
  void Stop();
  /// Destroys pending tasks, timers and reads, which may refer to objects that the loop outlives.
  /// REQUIRES: Stop was called
  void DropWaiting();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

/// The I/O threads of a process.
class LoopGroup {
 public:
  /// REQUIRES: threads > 0
  explicit LoopGroup(size_t threads, std::string_view name = "io");
  ~LoopGroup();

  size_t size() const { return loops_.size(); }
  SystemLoop& at(size_t i) { return *loops_[i]; }
  /// The next loop, in turn; thread-safe.
  SystemLoop& Next();
  void Stop();
  void DropWaiting();

 private:
  std::vector<std::unique_ptr<SystemLoop>> loops_;
  std::atomic<size_t> next_{0};
};

}  // namespace kvorum::http
