#include "operations/repair/scrubber.h"

#include <algorithm>
#include <utility>

namespace kvorum::repair {
namespace {

constexpr size_t kStepBytes = size_t{256} << 10;
constexpr std::chrono::milliseconds kStepPause(32);
constexpr int kPauseFactor = 10;
/// Corruption that occurred while the member was down should be found soon.
constexpr std::chrono::nanoseconds kFirstPause = std::chrono::seconds(10);

}  // namespace

Scrubber::Scrubber(std::chrono::nanoseconds min_pause, Ports ports)
    : min_pause_(min_pause),
      ports_(std::move(ports)),
      rounds_(ports_.metrics->NewCounter(
          "kvorum_server_scrubs_total",
          "Number of times that this member has read all its data and found no corruption.")),
      make_due_(ports_.scheduler->Add(maintenance::Lane::kScrub, [this](maintenance::Scheduler::Done done) {
        ports_.executor->Post([this, done = std::move(done)]() mutable {
          began_ = ports_.executor->clock().Now();
          is_intact_ = true;
          Continue(0, std::move(done));
        });
      })) {}

void Scrubber::Start() {
  if (min_pause_ == std::chrono::nanoseconds(0)) return;
  ports_.scheduler->Pause(maintenance::Lane::kScrub, std::min(min_pause_, kFirstPause));
  make_due_();
}

void Scrubber::Continue(size_t step, maintenance::Scheduler::Done done) {
  if (!ports_.scheduler->is_running()) return done();
  if (step == ports_.steps.size()) {
    const std::chrono::nanoseconds took = ports_.executor->clock().Now() - began_;
    if (is_intact_) rounds_.Add();
    return ports_.scheduler_executor->Post([this, took, done = std::move(done)]() mutable {
      ports_.scheduler->Pause(maintenance::Lane::kScrub, std::max(min_pause_, kPauseFactor * took));
      make_due_();
      ports_.after_round();
      done();
    });
  }
  const absl::StatusOr<bool> more = ports_.steps[step](kStepBytes);
  is_intact_ = is_intact_ && more.ok();
  ports_.executor->PostAfter(
      kStepPause, [this, next = more.value_or(false) ? step : step + 1, done = std::move(done)]() mutable {
        Continue(next, std::move(done));
      });
}

}  // namespace kvorum::repair
