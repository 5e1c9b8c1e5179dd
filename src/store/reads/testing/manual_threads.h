#pragma once

#include <chrono>
#include <utility>

#include "base/io_executor.h"
#include "base/testing/manual_executor.h"

namespace kvorum::reads {

/// Stands for the caller's thread and for the one for long reads.
class ManualThreads final : public IoExecutor {
 public:
  void Post(Task task) override { inner_.Post(std::move(task)); }
  TimerId PostAt(MonotonicTime deadline, Task task) override {
    return inner_.PostAt(deadline, std::move(task));
  }
  void CancelTimer(TimerId timer) override { inner_.CancelTimer(timer); }
  const Clock& clock() const override { return clock_; }
  void Read(DirectRead*, Task done) override { Post(std::move(done)); }
  void Run() { inner_.RunFor(&clock_, std::chrono::seconds(0)); }

 private:
  kvorum::testing::ManualClock clock_;
  kvorum::testing::ManualExecutor inner_{&clock_};
};

}  // namespace kvorum::reads
