#include "cmd/kvorumctl/reloader.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "base/cond_var.h"
#include "base/status.h"
#include "cmd/cli/terminal.h"
#include "cmd/kvorumctl/guarded_program.h"
#include "cmd/kvorumctl/history_commands.h"
#include "fmt/format.h"
#include "kvorum/mirror.h"

namespace kvorum::ctl {
namespace {

/// A burst that never pauses gets a run after this many times the debounce time.
constexpr int kMaxDebounces = 5;
constexpr std::chrono::seconds kFirstRetry(1);
constexpr std::chrono::seconds kLastRetry(30);

/// Decides when the next run is due. Thread-safe.
class RunSchedule {
 public:
  explicit RunSchedule(const ReloadOptions& options)
      : runs_at_start_(options.runs_at_start), debounce_(options.debounce) {}

  void OnChange(const absl::StatusOr<int64_t>& revision) {
    const absl::MutexLock lock(&mutex_);
    const MonotonicTime now = SystemClock().Now();
    const bool is_first = std::exchange(revision_, revision).value_or(0) == 0;
    if (is_first && runs_at_start_) due_ = latest_ = now;
    if (!is_first) {
      latest_ = std::min(latest_, now + (kMaxDebounces * debounce_));
      due_ = std::min(latest_, now + debounce_);
    }
    changed_.SignalAll();
  }

  void RetryAfter(std::chrono::nanoseconds delay) {
    const absl::MutexLock lock(&mutex_);
    due_ = std::min(due_, SystemClock().Now() + delay);
  }

  /// Returns the revision of the last change.
  absl::StatusOr<int64_t> AwaitRun() {
    const absl::MutexLock lock(&mutex_);
    while (revision_.ok() && SystemClock().Now() < due_) {
      if (due_ == kNever) {
        changed_.Wait(&mutex_);
      } else {
        changed_.WaitUntil(&mutex_, due_);
      }
    }
    due_ = latest_ = kNever;
    return revision_;
  }

 private:
  static constexpr MonotonicTime kNever = MonotonicTime::max();

  const bool runs_at_start_;
  const std::chrono::nanoseconds debounce_;
  absl::Mutex mutex_;
  CondVar changed_;
  absl::StatusOr<int64_t> revision_ ABSL_GUARDED_BY(mutex_) = 0;
  MonotonicTime due_ ABSL_GUARDED_BY(mutex_) = kNever;
  MonotonicTime latest_ ABSL_GUARDED_BY(mutex_) =
      kNever;  // further changes do not postpone a run beyond this
};

}  // namespace

absl::Status ReloadOnChanges(const cli::Connection& connection, const KeyRange& keys,
                             const ReloadOptions& options) {
  const auto schedule = std::make_shared<RunSchedule>(options);  // shared with a late callback
  const kvorum::Mirror mirror(
      *ClientOf(connection), keys,
      {.on_change = std::bind_front(&RunSchedule::OnChange, schedule), .keys_only = true});
  std::chrono::seconds retry = kFirstRetry;
  for (bool is_first = true;; is_first = false) {
    const absl::StatusOr<int64_t> revision = schedule->AwaitRun();
    if (!revision.ok()) return connection.Explain(revision.status());
    const auto program = GuardedProgram::Start(
        options.program, {.variables = {fmt::format("ETCD_WATCH_REVISION={}", *revision)}});
    if (!program.ok() && is_first) return program.status();
    const absl::Status outcome = program.ok() ? OutcomeOf((*program)->Await()) : program.status();
    if (outcome.ok()) {
      retry = kFirstRetry;
      continue;
    }
    cli::PrintNotice(fmt::format("Warning: {} has failed ({}); trying again in {} s\n", options.program[0],
                                 outcome.message(), retry.count()));
    schedule->RetryAfter(std::exchange(retry, std::min(2 * retry, kLastRetry)));
  }
}

}  // namespace kvorum::ctl
