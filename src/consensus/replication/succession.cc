#include "consensus/replication/succession.h"

#include <set>
#include <utility>

namespace kvorum::replication {
namespace {

constexpr int kRounds = 4;
/// The first campaign waits this fraction of a turn, so that the other voters notice the exit too.
constexpr int kNoticeShare = 8;

}  // namespace

void Succession::Begin(const raft::ConfState& conf, raft::NodeId self, raft::NodeId gone) {
  End();
  std::set<raft::NodeId> candidates(conf.voters.begin(), conf.voters.end());
  candidates.insert(conf.voters_outgoing.begin(), conf.voters_outgoing.end());
  candidates.erase(gone);
  const auto own = candidates.find(self);
  if (own == candidates.end()) return;
  round_ = turn_ * static_cast<int64_t>(candidates.size());
  rounds_left_ = kRounds;
  Arm(turn_ / kNoticeShare + turn_ * std::distance(candidates.begin(), own));
}

void Succession::End() {
  if (timer_ != 0) executor_.CancelTimer(std::exchange(timer_, 0));
}

void Succession::Arm(std::chrono::nanoseconds delay) {
  timer_ = executor_.PostAfter(delay, [this] {
    timer_ = 0;
    if (--rounds_left_ > 0) Arm(round_);
    campaign_();
  });
}

}  // namespace kvorum::replication
