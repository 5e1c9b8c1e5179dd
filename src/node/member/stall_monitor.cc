#include "node/member/stall_monitor.h"

#include <algorithm>
#include <utility>

namespace kvorum::member {
namespace {

using Degree = health::Stall::Degree;

constexpr int kChecksPerElectionTimeout = 4;
/// A stall is remembered for one to two such periods.
constexpr uint64_t kChecksPerPeriod = uint64_t{30} * kChecksPerElectionTimeout;
constexpr uint64_t kChecksToRecover = 6;

}  // namespace

StallMonitor::StallMonitor(const replication::Options& options, Ports ports)
    : options_(options),
      ports_(std::move(ports)),
      stalled_(ports_.metrics->NewGauge(
          "kvorum_server_stalled", "Whether the WAL, the database or a thread of this member is stalled.")),
      timer_(ports_.executor, options.election_timeout / kChecksPerElectionTimeout, [this] { Check(); }) {}

void StallMonitor::Start() {
  ports_.executor->Post([this] { timer_.Start(); });
}

health::Stall StallMonitor::Current() const {
  absl::MutexLock lock(&mutex_);
  return current_;
}

StallMonitor::Work StallMonitor::Ping(Executor& thread, std::atomic<bool>& is_waiting, Work progress) {
  if (is_waiting.exchange(true)) return progress;
  thread.Post([&is_waiting] { is_waiting.store(false); });
  return std::nullopt;
}

Degree StallMonitor::DegreeOf(const Watched& watched) const {
  if (watched.time >= options_.request_timeout()) return Degree::kHung;
  // No request waits for a commit, until the buffer is full and the apply thread waits too.
  const bool stalled = watched.part != Part::kDatabase && watched.time >= 2 * options_.election_timeout;
  return stalled ? Degree::kStalled : Degree::kSlow;
}

void StallMonitor::Check() {
  if (stopped_.load()) return timer_.Stop();
  if (apply_pinged_.load() || raft_pinged_.load()) ports_.on_late_thread();
  const Work apply = Ping(*ports_.apply, apply_pinged_, ports_.apply_progress());
  const Work raft = Ping(*ports_.raft, raft_pinged_, 0);
  const std::array<Work, 4> works = {ports_.log(), ports_.database(), apply, raft};

  health::Stall worst;
  for (size_t i = 0; i < works.size(); ++i) {
    Watched& watched = watched_[i];
    const bool same = works[i] && works[i] == watched.work;
    watched.work = works[i];
    watched.time = same ? watched.time + options_.election_timeout / kChecksPerElectionTimeout
                        : std::chrono::nanoseconds(0);
    // On a tie the first part wins, because the later parts may be waiting for that one.
    if (std::pair(DegreeOf(watched), watched.time) > std::pair(worst.degree, worst.time)) {
      worst = {.part = watched.part, .degree = DegreeOf(watched), .time = watched.time};
    }
  }
  worst.recent_max = UpdateRecentMax(worst.time);
  Publish(worst);
}

std::chrono::nanoseconds StallMonitor::UpdateRecentMax(std::chrono::nanoseconds stall) {
  if (++checks_ % kChecksPerPeriod == 0) longest_ = {{{}, longest_[0]}};
  longest_[0] = std::max(longest_[0], stall);
  const Work progress = ports_.apply_progress();
  if (std::exchange(last_progress_, progress) != progress) ++fast_checks_;
  if (stall.count() > 0) fast_checks_ = 0;
  const std::chrono::nanoseconds longest = std::max(longest_[0], longest_[1]);
  // A leader tolerates four times this result. A stall that is over must not keep a hung leader in office.
  const std::chrono::nanoseconds after_recovery = 3 * options_.election_timeout / 4;
  return fast_checks_ < kChecksToRecover ? longest : std::min(longest, after_recovery);
}

void StallMonitor::Publish(const health::Stall& stall) {
  health::Stall before;
  {
    absl::MutexLock lock(&mutex_);
    before = std::exchange(current_, stall);
  }
  if (before.Why() == stall.Why()) return;
  stalled_.Set(stall.Why().empty() ? 0 : 1);
  if (stall.Why().empty()) {
    KVORUM_LOG(*ports_.logger, kInfo, "the member is no longer stalled", {"took", before.time});
  } else {
    KVORUM_LOG(*ports_.logger, kWarn, "the member is stalled", {"reason", stall.Why()}, {"for", stall.time});
  }
}

}  // namespace kvorum::member
