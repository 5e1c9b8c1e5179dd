#include "consensus/replication/read_index.h"

#include <algorithm>
#include <utility>

#include "consensus/raft/raft.h"
#include "consensus/replication/errors.h"

namespace kvorum::replication {

void ReadIndex::Confirm(PendingRead read) {
  if (!rounds_.Add(read)) return read.done(StoppedError());
  StartRound();
}

void ReadIndex::StartRound() {
  const raft::NodeId leader(parts_.state->leader.load(std::memory_order_acquire));
  if (parts_.transport == nullptr || leader == raft::kNoNode || leader == id_) return parts_.inbox->Wake();
  // The term must be read after the round's reads have begun: see ReadWitness.
  Bytes context = rounds_.Ask(parts_.clock->Now());
  if (context.is_null()) return;
  raft::Message request{.type = raft::MessageType::kReadIndex, .to = leader, .from = id_};
  request.entries.push_back({.data = std::move(context)});
  ReadWitness::Stamp(request, raft::Term(parts_.state->term.load(std::memory_order_acquire)));
  Send(std::move(request));
}

void ReadIndex::Send(raft::Message message) const {
  std::vector<raft::Message> messages;
  messages.push_back(std::move(message));
  parts_.transport->Send(std::move(messages));
}

bool ReadIndex::Intercept(const raft::Message& message) {
  if (std::optional<raft::Message> answer = witness_.Answer(message, *parts_.state)) {
    Send(*std::move(answer));
    return true;
  }
  if (message.type != raft::MessageType::kReadIndexResp || message.entries.size() != 1) return false;
  rounds_.OnAnswer({.index = message.index, .context = message.entries[0].data}, applied());
  // The entries that these reads wait for may be with the state machine already, and the loop asleep.
  if (rounds_.waiting()) parts_.inbox->Wake();
  StartRound();
  return true;
}

void ReadIndex::RequestThroughCore() {
  raft::RawNode& node = parts_.core->node();
  if (node.soft_state().lead == raft::kNoNode) return;
  const Bytes context = rounds_.AskAgain(parts_.clock->Now());
  if (!context.is_null()) node.ReadIndex(context);
}

void ReadIndex::OnApplied() {
  rounds_.OnApplied(applied());
  if (!rounds_.AwaitsPreview()) return;
  PreviewCommitted();
  rounds_.OnPreviewed(previewed_);
}

void ReadIndex::PreviewCommitted() {
  constexpr uint64_t kPageBytes = uint64_t{1} << 20;
  const raft::RaftLog& log = parts_.core->node().raft().log();
  previewed_ = std::max(previewed_, applied());
  while (preview_ && previewed_ < log.committed()) {
    const absl::StatusOr<std::vector<raft::Entry>> page = log.EntriesFrom(previewed_ + 1, kPageBytes);
    // A snapshot has replaced these entries, so the reads wait until the snapshot is installed.
    if (!page.ok() || page->empty()) return;
    for (const raft::Entry& entry : *page) {
      if (entry.index > log.committed()) return;
      preview_(entry);
      previewed_ = entry.index;
    }
  }
}

void ReadIndex::Stop() { rounds_.FailAll(StoppedError()); }

void ReadIndex::CheckInvariants() const {
  rounds_.CheckInvariants();
  witness_.CheckInvariants(parts_.core->LedTerm().value());
}

}  // namespace kvorum::replication
