#include "consensus/replication/proposal_queue.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "consensus/raft/raft.h"
#include "consensus/replication/memory_log.h"

namespace kvorum::replication {
namespace {

constexpr size_t kMaxForwardedConfChanges = 64;
/// A batch reserves room for this many at once.
constexpr size_t kUsualProposals = 256;

uint64_t QueuedBytes(const raft::Message& message) { return sizeof message + MemoryBytes(message.entries); }

}  // namespace

ProposalQueue::ProposalQueue(Core* core, const StateMachine* state_machine, Waiters* waiters,
                             const Transport* transport, const Clock* clock,
                             std::chrono::nanoseconds request_timeout)
    : core_(*core),
      state_machine_(*state_machine),
      waiters_(*waiters),
      transport_(transport),
      clock_(*clock),
      request_timeout_(request_timeout),
      lost_(waiters, clock, request_timeout) {}

void ProposalQueue::Add(Proposal&& proposal) {
  if (!lost_.WasTaken(proposal.id)) proposals_.push_back(std::move(proposal));
}

void ProposalQueue::AddForwarded(raft::Message&& message, bool log_is_behind) {
  if (!log_is_behind && forwarded_.empty()) return ProposeForwarded(std::move(message));
  if (forwarded_bytes_ > core_.max_backlog_bytes()) return;
  forwarded_bytes_ += QueuedBytes(message);
  forwarded_.push_back({.message = std::move(message), .deadline = clock_.Now() + request_timeout_});
}

raft::Message ProposalQueue::PopForwarded() {
  raft::Message message = std::move(forwarded_.front().message);
  forwarded_.pop_front();
  forwarded_bytes_ -= QueuedBytes(message);
  return message;
}

void ProposalQueue::ProposeForwarded(raft::Message&& message) {
  // The sender will retry.
  if (!LostProposals::IsFor(message, core_.LedTerm())) return;
  const bool changes_conf =
      message.entries.size() == 1 && message.entries[0].type != raft::EntryType::kNormal;
  if (!changes_conf || !core_.is_leader()) {
    const auto step = [&] { core_.Step(std::move(message)); };
    const auto request = std::ranges::find_if(message.entries, [](const raft::Entry& entry) {
      return entry.type == raft::EntryType::kNormal && !entry.data.empty();
    });
    return request == message.entries.end() ? step() : ProposeStamped(&request->data, step);
  }
  if (conf_changes_.size() >= kMaxForwardedConfChanges) return;
  conf_changes_.push_back({.message = std::move(message), .deadline = clock_.Now() + request_timeout_});
}

/// A leader's own proposal is not forwarded to the next leader, which may decide differently.
bool ProposalQueue::IsStale(const Proposal& proposal) const {
  if (!proposal.as_leader_of) return false;
  const raft::Term led = core_.LedTerm();
  return led == raft::Term(0) || *proposal.as_leader_of != led;
}

void ProposalQueue::Drop(absl::FunctionRef<bool(const Proposal&)> which) {
  std::erase_if(proposals_, [this, which](const Proposal& proposal) {
    if (!which(proposal)) return false;
    if (proposal.as_leader_of) waiters_.Expire(proposal.id);
    return true;
  });
}

void ProposalQueue::Propose(bool log_is_behind) {
  while (!log_is_behind && !forwarded_.empty()) ProposeForwarded(PopForwarded());
  if (!proposals_.empty()) {
    Drop([this](const Proposal& proposal) { return IsStale(proposal); });
    if (!log_is_behind) ProposeEntries();
  }
  ProposeConfChanges();
}

void ProposalQueue::ProposeStamped(Bytes* first, absl::FunctionRef<void()> propose) {
  const raft::Term term = core_.LedTerm();
  if (term == raft::Term(0)) return propose();
  const int64_t second =
      std::chrono::floor<std::chrono::seconds>(clock_.WallNow().time_since_epoch()).count();
  if (stamped_ == std::pair(term, second)) return propose();
  *first = state_machine_.Stamp(*first, second);
  const raft::Index end = core_.node().raft().log().LastIndex();
  propose();
  if (core_.node().raft().log().LastIndex() > end) stamped_ = {term, second};
}

void ProposalQueue::ProposeEntries() {
  raft::RawNode& node = core_.node();
  const raft::NodeId leader = node.soft_state().lead;
  if (leader == raft::kNoNode) return;
  const bool notes = lost_.NotesIn(node.term());
  if (leader != core_.id() && !transport_->LooksAtTerms(leader)) lost_.ExcludePending();
  while (!proposals_.empty()) {
    std::vector<raft::Entry> batch;
    batch.reserve(std::min(proposals_.size(), kUsualProposals));
    uint64_t bytes = 0;
    for (const Proposal& proposal : proposals_) {
      if (!batch.empty() && bytes + proposal.entry.size() > core_.limits().batch_bytes) break;
      bytes += proposal.entry.size();
      batch.push_back({.data = proposal.entry, .attachment = proposal.attachment});
    }
    const auto end = proposals_.begin() + std::ssize(batch);
    // Refused during a leadership transfer. A later turn tries again.
    bool is_taken = false;
    ProposeStamped(&batch.front().data, [&] { is_taken = node.ProposeEntries(std::move(batch)).ok(); });
    if (!is_taken) return;
    if (notes) {
      for (auto proposal = proposals_.begin(); proposal != end; ++proposal) lost_.Note(proposal->id);
    }
    proposals_.erase(proposals_.begin(), end);
  }
}

void ProposalQueue::ProposeConfChanges() {
  raft::RawNode& node = core_.node();
  while (!conf_changes_.empty() && node.soft_state().lead != raft::kNoNode) {
    const bool leads = node.soft_state().role == raft::Role::kLeader;
    const auto& decision = conf_changes_.front().decision;
    if (decision && (!leads || node.raft().MayChangeMembershipAfter(decision->at))) {
      waiters_.Expire(decision->id);
      conf_changes_.pop_front();
      continue;
    }
    if (leads && !node.raft().MayChangeMembership()) return;
    raft::Message message = conf_changes_.front().message;
    if (!node.Step(std::move(message)).ok()) return;
    conf_changes_.pop_front();
  }
}

void ProposalQueue::RequeueLost(raft::Term term) {
  if (core_.node().term() != term || !lost_.NotesIn(term)) return;
  for (const Proposal& proposal : proposals_) lost_.Note(proposal.id);
  for (Waiters::Waiting& lost : lost_.Take()) {
    proposals_.push_back({.id = lost.id, .entry = std::move(lost.entry), .deadline = lost.deadline});
  }
}

void ProposalQueue::OnTick(MonotonicTime now) {
  std::erase_if(conf_changes_, [now](const ConfChangeProposal& change) { return change.deadline <= now; });
  Drop([now](const Proposal& proposal) { return proposal.deadline <= now; });
  while (!forwarded_.empty() && forwarded_.front().deadline <= now) PopForwarded();
  lost_.OnTick(now);
}

void ProposalQueue::CheckInvariants() const {
  KVORUM_CHECK(
      std::ranges::none_of(proposals_, [this](const Proposal& proposal) { return IsStale(proposal); }));
}

}  // namespace kvorum::replication
