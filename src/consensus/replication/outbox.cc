#include "consensus/replication/outbox.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "consensus/raft/raft.h"
#include "consensus/replication/lost_proposals.h"
#include "consensus/replication/read_witness.h"

namespace kvorum::replication {
namespace {

bool Acknowledges(const raft::Message& message) {
  return message.type == raft::MessageType::kAppResp && !message.reject;
}

/// The last acknowledgement to the leader supersedes the earlier ones.
void KeepLastAcknowledgement(std::vector<raft::Message>& messages) {
  const auto last = std::find_if(messages.rbegin(), messages.rend(), Acknowledges);
  if (last == messages.rend()) return;
  const auto end = last.base() - 1;
  const auto covered = [to = end->to, term = end->term, index = end->index](const raft::Message& message) {
    return Acknowledges(message) && message.to == to && message.term == term && message.index <= index;
  };
  messages.erase(std::remove_if(messages.begin(), end, covered), end);
}

}  // namespace

Outbox::Outbox(Core* core, Transport* transport, Executor* executor)
    : core_(*core),
      transport_(transport),
      commit_notices_(executor,
                      [this](std::vector<raft::Message> notices) { transport_->Send(std::move(notices)); }) {}

void Outbox::Add(std::vector<raft::Message> messages) {
  if (messages_.empty()) return messages_.swap(messages);
  std::move(messages.begin(), messages.end(), std::back_inserter(messages_));
}

void Outbox::Deliver(raft::Message&& message) {
  if (message.to == core_.id()) return core_.Step(std::move(message));
  messages_.push_back(std::move(message));
}

void Outbox::Flush() {
  if (messages_.empty()) return;
  std::vector<raft::Message> messages = std::exchange(messages_, {});
  if (transport_ == nullptr) return;
  KeepLastAcknowledgement(messages);
  if (core_.is_leader()) {
    only_voter_.Stamp(messages);
    commit_notices_.HoldBack(messages, core_.node().raft().membership());
    if (messages.empty()) return;
  }
  const raft::Term term = core_.node().term();
  for (raft::Message& message : messages) {
    acked_.Stamp(message);
    if (message.type == raft::MessageType::kReadIndex) ReadWitness::Stamp(message, term);
    // Forwarded proposals keep their sender's term. Changes of the membership are never proposed again.
    const bool own = message.type == raft::MessageType::kProp && message.from == core_.id();
    if (own && message.entries[0].type == raft::EntryType::kNormal) LostProposals::Fence(message, term);
  }
  transport_->Send(std::move(messages));
}

void Outbox::CheckInvariants() const {
  KVORUM_CHECK(messages_.empty());
  commit_notices_.CheckInvariants(core_.is_leader());
}

}  // namespace kvorum::replication
