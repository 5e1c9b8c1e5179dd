#include "consensus/replication/confirmations.h"

#include <algorithm>
#include <utility>

#include "consensus/raft/raft.h"

namespace kvorum::replication {
namespace {

/// A member that lags by more ticks confirms nothing.
constexpr size_t kMaxGrowths = 1024;

}  // namespace

void Confirmations::OnTick(MonotonicTime now) {
  const absl::MutexLock lock(&mutex_);
  MonotonicTime before = std::exchange(last_tick_, now);
  if (std::exchange(term_, core_.LedTerm()) != core_.LedTerm()) {
    growths_.clear();
    members_.clear();
    before = now;
  }
  current_.clear();
  if (term_ == raft::Term(0)) return;
  const raft::Raft& raft = core_.node().raft();
  if (growths_.empty() || growths_.back().index != raft.log().LastIndex())
    growths_.push_back({.time = before, .index = raft.log().LastIndex()});
  if (growths_.size() > kMaxGrowths) growths_.pop_front();

  const raft::ProgressMap& progress = raft.membership().progress;
  std::erase_if(members_, [&progress](const auto& entry) { return !progress.contains(entry.first); });
  for (const auto& [id, follower] : progress) {
    Member& member = members_.try_emplace(id, Member{.times = {.known_since = now}}).first->second;
    const bool has_grown = std::exchange(member.match, follower.match) < follower.match;
    if (std::exchange(member.has_answered, false) || has_grown || id == core_.id()) {
      member.times.heard_at = before;
      const auto lacks = std::ranges::upper_bound(growths_, follower.match, {}, &Growth::index);
      if (lacks != growths_.begin())
        member.times.confirmed_at = lacks == growths_.end() ? before : lacks->time;
    }
    current_[id] = member.times;
  }
}

Confirmations::All Confirmations::Current(raft::Term term) const {
  const absl::MutexLock lock(&mutex_);
  return term == term_ ? current_ : All();
}

}  // namespace kvorum::replication
