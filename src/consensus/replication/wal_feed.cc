#include "consensus/replication/wal_feed.h"

#include <algorithm>

#include "consensus/raft/raft.h"

namespace kvorum::replication {

WalFeed::WalFeed(const Parts* parts, raft::NodeId follower, raft::Index last)
    : parts_(*parts), follower_(follower), term_(parts->core->LedTerm()) {
  Restart(last);
}

void WalFeed::Restart(raft::Index last) {
  sent_ = last;
  cursor_ = nullptr;
  in_flight_.clear();
  in_flight_bytes_ = 0;
  Probe();
}

bool WalFeed::Check() {
  if (parts_.core->LedTerm() != term_) status_.Update(absl::AbortedError("the term has ended"));
  if (!parts_.log->IsInWal(sent_) || sent_ > parts_.log->storage().LastIndex())
    status_.Update(absl::NotFoundError("the entries that the follower needs are no longer kept"));
  return status_.ok();
}

void WalFeed::Probe() { Send({}); }

void WalFeed::Send(std::vector<raft::Entry> entries) {
  if (!Check()) return;
  const raft::Index previous = sent_;
  if (!entries.empty()) {
    sent_ = entries.back().index;
    in_flight_bytes_ += in_flight_.emplace_back(sent_, MemoryBytes(entries)).second;
  }
  parts_.outbox->Deliver({.type = raft::MessageType::kApp,
                          .to = follower_,
                          .from = parts_.core->id(),
                          .term = term_,
                          .log_term = parts_.log->terms().At(previous),
                          .index = previous,
                          .entries = std::move(entries),
                          .commit = parts_.core->node().raft().log().committed()});
}

uint64_t WalFeed::OnResponse(const raft::Message& response) {
  if (response.reject) {
    const bool is_current = cursor_ == nullptr ? response.index == sent_ : response.index <= sent_;
    if (is_current && response.index > raft::Index(0))
      Restart(std::min(response.reject_hint, response.index - 1));
    return 0;
  }
  uint64_t bytes = 0;
  for (; !in_flight_.empty() && in_flight_.front().first <= response.index; in_flight_.pop_front())
    bytes += in_flight_.front().second;
  in_flight_bytes_ -= bytes;
  if (response.index > sent_ || (cursor_ == nullptr && response.index == sent_)) {
    sent_ = response.index;
    cursor_ = std::make_shared<wal::EntryCursor>(parts_.wal.env, parts_.wal.directory, sent_ + 1);
  }
  return bytes;
}

void WalFeed::Advance() {
  constexpr size_t kMaxAppends = 64;
  const Limits& limits = parts_.core->limits();
  if (cursor_ == nullptr || is_reading_ || !Check()) return;
  const raft::RaftLog& log = parts_.core->node().raft().log();
  const raft::Index last = std::min(log.committed(), log.unstable().offset() - 1);
  if (sent_ >= last || in_flight_bytes_ >= limits.in_flight_bytes || in_flight_.size() >= kMaxAppends) return;
  is_reading_ = true;
  parts_.wal.executor->Post([this, alive = alive_.handle(), inbox = parts_.inbox, cursor = cursor_, last,
                             bytes = limits.batch_bytes, terms = parts_.log->terms()] {
    auto entries = cursor->Read(last, bytes, [&terms](raft::Index index) { return terms.At(index); });
    inbox->Call([this, alive, cursor, entries = std::move(entries)]() mutable {
      if (!alive) return;
      is_reading_ = false;
      if (cursor != cursor_) return;
      entries.ok() ? Send(*std::move(entries)) : status_.Update(entries.status());
    });
  });
}

}  // namespace kvorum::replication
