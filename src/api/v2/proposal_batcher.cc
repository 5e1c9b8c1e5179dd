#include "api/v2/proposal_batcher.h"

#include <algorithm>
#include <utility>

namespace kvorum::api_v2 {
namespace {

/// Answers that are given before they are sent and others have their turn: as many blocks of memory as a loop
/// keeps for the next turn.
constexpr size_t kAnswersPerTurn = 32;
/// So many writes may leave together without taking memory for it anew.
constexpr size_t kKeptCapacity = 256;

}  // namespace

std::shared_ptr<ProposalBatcher::Write> ProposalBatcher::Propose(v2store::RequestView request,
                                                                 MonotonicTime deadline, Writer* writer) {
  auto write = std::make_shared<Write>(shared_from_this(), writer);
  const apply::RequestId id = member_.writes().NextRequestId();
  request.id = id.value();
  proposed_.push_back({.id = id,
                       .entry = v2store::Encode(request),
                       .deadline = deadline,
                       .done =
                           [write](apply::Result result) mutable {
                             write->outcome_ = member::V2OutcomeOf(std::move(result));
                             ProposalBatcher& batcher = *write->batcher_;
                             batcher.Finish(std::move(write));
                           },
                       .is_v2 = true});
  if (proposed_.size() == 1) {
    loop_.Post([self = shared_from_this()] { self->ProposeAll(); });  // behind the input that waits
  }
  return write;
}

void ProposalBatcher::ProposeAll() {
  member_.writes().ProposeAll(proposed_);
  proposed_.clear();
  if (proposed_.capacity() > kKeptCapacity) proposed_.shrink_to_fit();
}

void ProposalBatcher::Finish(std::shared_ptr<Write> write) {
  std::shared_ptr<ProposalBatcher> self;
  {
    absl::MutexLock lock(&mutex_);
    // Once the loop may take the write, only a share of one's own keeps this.
    if (finished_.empty()) self = shared_from_this();
    finished_.push_back(std::move(write));
  }
  if (self != nullptr) Deliver(std::move(self));
}

void ProposalBatcher::DeliverSome() {
  if (next_ == delivering_.size()) {
    next_ = 0;
    delivering_.clear();
    absl::MutexLock lock(&mutex_);
    delivering_.swap(finished_);
  }
  const size_t end = std::min(next_ + kAnswersPerTurn, delivering_.size());
  const MonotonicTime now = loop_.clock().Now();
  while (next_ < end) {
    const std::shared_ptr<Write> write = std::move(delivering_[next_++]);
    if (Writer* const writer = std::exchange(write->writer_, nullptr)) {
      writer->OnWritten(write->outcome_, now);
    }
  }
  if (end < delivering_.size()) Deliver(shared_from_this());
}

void ProposalBatcher::Deliver(std::shared_ptr<ProposalBatcher> batcher) {
  http::Loop& loop = batcher->loop_;
  loop.Post([batcher = std::move(batcher)] { batcher->DeliverSome(); });
}

std::shared_ptr<ProposalBatcher> ProposalBatchers::Of(http::Loop& loop) {
  absl::MutexLock lock(&mutex_);
  std::shared_ptr<ProposalBatcher>& batcher = batchers_[&loop];
  if (batcher == nullptr) batcher = std::make_shared<ProposalBatcher>(&member_, &loop);
  return batcher;
}

}  // namespace kvorum::api_v2
