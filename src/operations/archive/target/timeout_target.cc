#include <algorithm>
#include <functional>
#include <optional>
#include <thread>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "base/clock.h"
#include "base/cond_var.h"
#include "operations/archive/target/target.h"

namespace kvorum::archive {
namespace {

class TimeoutTarget final : public Target {
 public:
  TimeoutTarget(std::unique_ptr<Target> inner, std::chrono::nanoseconds timeout) : timeout_(timeout) {
    shared_->inner = std::move(inner);
  }

  absl::StatusOr<std::vector<Object>> List(const std::string& prefix) override {
    return Call<absl::StatusOr<std::vector<Object>>>([prefix](Target& inner) { return inner.List(prefix); });
  }
  absl::StatusOr<std::string> Read(const std::string& name) override {
    return Call<absl::StatusOr<std::string>>([name](Target& inner) { return inner.Read(name); });
  }
  absl::Status Write(const std::string& name, std::string_view content) override {
    return Call<absl::Status>(
        [name, copy = std::string(content)](Target& inner) { return inner.Write(name, copy); });
  }
  absl::Status Remove(const std::string& name) override {
    return Call<absl::Status>([name](Target& inner) { return inner.Remove(name); });
  }
  void GiveUpAfter(std::chrono::nanoseconds time) override {
    const absl::MutexLock lock(&shared_->mutex);
    shared_->latest = SystemClock().Now() + time;
    shared_->changed.SignalAll();
  }

 private:
  /// Outlives this target if a call hangs.
  struct Shared {
    std::unique_ptr<Target> inner;
    absl::Mutex mutex;
    CondVar changed;
    bool is_busy ABSL_GUARDED_BY(mutex) = false;
    MonotonicTime latest ABSL_GUARDED_BY(mutex) = MonotonicTime::max();
  };

  template <typename Result>
  Result Call(std::function<Result(Target&)> call) {
    const MonotonicTime deadline = SystemClock().Now() + timeout_;
    const auto result = std::make_shared<Result>(absl::UnknownError(""));
    Shared& shared = *shared_;
    const absl::MutexLock lock(&shared.mutex);
    if (shared.is_busy || SystemClock().Now() >= shared.latest) return TimeoutError();
    shared.is_busy = true;
    std::thread([kept = shared_, result, call = std::move(call)] {
      *result = call(*kept->inner);
      const absl::MutexLock done(&kept->mutex);
      kept->is_busy = false;
      kept->changed.SignalAll();
    }).detach();
    while (shared.is_busy) {
      const MonotonicTime latest = std::min(deadline, shared.latest);
      if (SystemClock().Now() >= latest) return TimeoutError();
      shared.changed.WaitUntil(&shared.mutex, latest);
    }
    return std::move(*result);
  }

  static absl::Status TimeoutError() {
    return absl::UnavailableError("the archive's file system is not responding");
  }

  const std::chrono::nanoseconds timeout_;
  const std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
};

}  // namespace

std::unique_ptr<Target> NewTimeoutTarget(std::unique_ptr<Target> inner, std::chrono::nanoseconds timeout) {
  return std::make_unique<TimeoutTarget>(std::move(inner), timeout);
}

}  // namespace kvorum::archive
