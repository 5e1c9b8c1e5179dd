#include "consensus/replication/read_rounds.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "consensus/replication/errors.h"

namespace kvorum::replication {
namespace {

constexpr std::chrono::milliseconds kRetryInterval(500);

Bytes ContextOf(uint64_t round) {
  return Bytes::Build(8, [round](char* out) {
    for (int i = 0; i < 8; ++i) out[i] = static_cast<char>(round >> (56 - 8 * i));
  });
}

uint64_t RoundOf(const Bytes& context) {
  uint64_t round = 0;
  for (const char c : context.view()) round = round << 8 | static_cast<unsigned char>(c);
  return round;
}

/// Moves the overdue reads to the end of `overdue`.
void TakeOverdue(std::vector<PendingRead>& reads, MonotonicTime now, std::vector<PendingRead>& overdue) {
  const auto first = std::stable_partition(reads.begin(), reads.end(),
                                           [now](const PendingRead& read) { return read.deadline > now; });
  std::move(first, reads.end(), std::back_inserter(overdue));
  reads.erase(first, reads.end());
}

void CompleteReads(std::vector<PendingRead> reads, const absl::Status& status) {
  for (PendingRead& read : reads) read.done(status);
}

/// Moves the reads that wait for `index` or less to the end of `reached`.
void TakeReached(std::multimap<raft::Index, std::vector<PendingRead>>& waiting, raft::Index index,
                 std::vector<PendingRead>& reached) {
  for (; !waiting.empty() && waiting.begin()->first <= index; waiting.erase(waiting.begin()))
    std::ranges::move(waiting.begin()->second, std::back_inserter(reached));
}

}  // namespace

ReadRounds::ReadRounds(metrics::Registry* metrics, uint64_t first_round)
    : failed_rounds_(metrics->NewCounter("etcd_server_read_indexes_failed_total",
                                         "The total number of failed read indexes seen.")),
      slow_rounds_(metrics->NewCounter("etcd_server_slow_read_indexes_total",
                                       "The total number of pending read indexes not in sync with "
                                       "leader's or timed out read index requests.")),
      round_(first_round) {}

bool ReadRounds::Add(PendingRead& read) {
  absl::MutexLock lock(&mutex_);
  if (closed_) return false;
  queued_.push_back(std::move(read));
  return true;
}

Bytes ReadRounds::Start(MonotonicTime now) {
  if (asking_ || queued_.empty()) return {};
  asked_ = std::exchange(queued_, {});
  first_asked_ = ++round_;
  asking_ = true;
  asked_at_ = now;
  return ContextOf(round_);
}

Bytes ReadRounds::Ask(MonotonicTime now) {
  absl::MutexLock lock(&mutex_);
  return Start(now);
}

Bytes ReadRounds::AskAgain(MonotonicTime now) {
  absl::MutexLock lock(&mutex_);
  if (!asking_) return Start(now);
  if (now - asked_at_ < kRetryInterval) return {};
  slow_rounds_.Add();
  asked_at_ = now;
  return ContextOf(++round_);
}

void ReadRounds::OnAnswer(const raft::ReadState& answer, raft::Index applied) {
  std::vector<PendingRead> confirmed;
  {
    absl::MutexLock lock(&mutex_);
    const uint64_t round = RoundOf(answer.context);
    if (!asking_ || round < first_asked_ || round > round_) return;
    asking_ = false;
    if (answer.index <= applied) {
      confirmed = std::exchange(asked_, {});
    } else {
      if (std::ranges::any_of(asked_, &PendingRead::is_ahead)) {
        const auto ahead =
            std::stable_partition(asked_.begin(), asked_.end(), std::not_fn(&PendingRead::is_ahead));
        unpreviewed_.emplace(answer.index, std::vector<PendingRead>(std::make_move_iterator(ahead),
                                                                    std::make_move_iterator(asked_.end())));
        asked_.erase(ahead, asked_.end());
        awaits_preview_.store(true);
      }
      if (!asked_.empty()) unapplied_.emplace(answer.index, std::exchange(asked_, {}));
    }
  }
  CompleteReads(std::move(confirmed), absl::OkStatus());
}

void ReadRounds::OnApplied(raft::Index applied) {
  std::vector<PendingRead> confirmed;
  {
    absl::MutexLock lock(&mutex_);
    TakeReached(unapplied_, applied, confirmed);
  }
  CompleteReads(std::move(confirmed), absl::OkStatus());
}

void ReadRounds::OnPreviewed(raft::Index index) {
  std::vector<PendingRead> confirmed;
  {
    absl::MutexLock lock(&mutex_);
    TakeReached(unpreviewed_, index, confirmed);
    awaits_preview_.store(!unpreviewed_.empty());
  }
  CompleteReads(std::move(confirmed), absl::OkStatus());
}

void ReadRounds::OnLeaderChange() {
  absl::MutexLock lock(&mutex_);
  if (!std::exchange(asking_, false)) return;
  failed_rounds_.Add();
  std::ranges::move(std::exchange(asked_, {}), std::back_inserter(queued_));
}

void ReadRounds::OnTick(MonotonicTime now) {
  std::vector<PendingRead> overdue;
  {
    absl::MutexLock lock(&mutex_);
    const size_t asked = asked_.size();
    TakeOverdue(queued_, now, overdue);
    TakeOverdue(asked_, now, overdue);
    if (asking_ && asked != 0 && asked_.empty()) {
      asking_ = false;
      failed_rounds_.Add();
    }
    for (ByIndex* waiting : {&unapplied_, &unpreviewed_}) {
      for (auto it = waiting->begin(); it != waiting->end();) {
        TakeOverdue(it->second, now, overdue);
        it = it->second.empty() ? waiting->erase(it) : std::next(it);
      }
    }
  }
  CompleteReads(std::move(overdue), TimeoutError());
}

void ReadRounds::FailAll(const absl::Status& status) {
  std::vector<PendingRead> failed;
  {
    absl::MutexLock lock(&mutex_);
    closed_ = true;
    asking_ = false;
    failed = std::exchange(queued_, {});
    std::move(asked_.begin(), asked_.end(), std::back_inserter(failed));
    asked_.clear();
    for (ByIndex* waiting : {&unapplied_, &unpreviewed_})
      TakeReached(*waiting, raft::Index(UINT64_MAX), failed);
  }
  CompleteReads(std::move(failed), status);
}

void ReadRounds::CheckInvariants() const {
  absl::MutexLock lock(&mutex_);
  KVORUM_CHECK(asking_ == !asked_.empty(), "reads wait for a round that is not under way");
  KVORUM_CHECK(first_asked_ <= round_);
  for (const auto& [index, reads] : unapplied_) KVORUM_CHECK(!reads.empty(), "at {}", index);
}

}  // namespace kvorum::replication
