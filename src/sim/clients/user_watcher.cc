#include "sim/clients/user_watcher.h"

#include "sim/clients/users.h"
#include "sim/truth.h"
#include "store/mvcc/testing/whole_batches.h"

namespace kvorum::sim {
namespace {

constexpr Instant kMillisecond = 1'000'000;
constexpr size_t kTakeBytes = 4096;

}  // namespace

void UserWatcher::ScheduleNext() {
  if (!stopped_) scheduler_.After(scheduler_.Between(0, 200 * kMillisecond), [this] { Open(); });
}

void UserWatcher::Open() {
  const std::vector<Node*>& nodes = nodes_();
  node_ = nodes[scheduler_.chance().Below(nodes.size())];
  if (stopped_ || !node_->ready()) return ScheduleNext();
  const uint64_t attempt = ++attempt_;
  member::Member& member = *node_->member();
  stream_ = member.reads().NewWatchStream([this, &member] { return IdentityAt(member, user_); },
                                          [this, attempt] {
                                            const Instant delay = scheduler_.Between(0, 50 * kMillisecond);
                                            scheduler_.After(delay, [this, attempt] { Take(attempt); });
                                          });
  const bool is_allowed = stream_->Watch(1, {.key = "k", .end = "l"}).ok();
  scheduler_.After(scheduler_.Between(0, (is_allowed ? 10'000 : 300) * kMillisecond), [this, attempt] {
    if (attempt != attempt_) return;
    stream_.reset();
    ScheduleNext();
  });
}

void UserWatcher::Take(uint64_t attempt) {
  if (attempt != attempt_ || stream_ == nullptr || node_->paused()) return;
  for (const mvcc::WatchBatch& batch : mvcc::testing::Whole(*stream_, stream_->Take(kTakeBytes).batches)) {
    for (const Revision& revision : RevisionsOf(batch)) {
      for (const mvccpb::Event& event : revision.events) {
        history_.sightings.push_back(
            {.user = user_, .member = node_->id(), .key = event.kv().key(), .revision = revision.revision});
      }
    }
  }
}

}  // namespace kvorum::sim
