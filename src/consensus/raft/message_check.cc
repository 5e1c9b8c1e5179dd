#include "consensus/raft/message_check.h"

#include <cstdint>

namespace kvorum::raft {
namespace {

/// Far above any real term, and far from an overflow.
constexpr Term kHighestTerm(INT64_MAX);

/// Whether the terms of the log never fall, and never exceed the sender's.
bool HasOrderedTerms(const Message& message) {
  Term term = message.log_term;
  for (const Entry& entry : message.entries) {
    if (entry.term < term || entry.term == Term(0)) return false;
    term = entry.term;
  }
  return term <= message.term && (!message.snapshot || message.snapshot->metadata.term <= message.term);
}

}  // namespace

std::string_view FindFlaw(const Message& message) {
  using enum MessageType;
  if (message.from == kNoNode || message.from >= kApplyThread) return "the message has no sender";
  if (message.term > kHighestTerm) return "the term of the message is too large";
  switch (message.type) {
    // Followers forward these, which may therefore return to their sender, and need no term.
    case kProp:
    case kReadIndex:
    case kTransferLeader:
      return {};
    case kApp:
    case kSnap:
      if (!HasOrderedTerms(message)) return "the terms in the message are out of order";
      [[fallthrough]];
    case kAppResp:
    case kVote:
    case kVoteResp:
    case kPreVote:
    case kPreVoteResp:
    case kHeartbeat:
    case kHeartbeatResp:
    case kTimeoutNow:
    case kReadIndexResp:
      if (message.from == message.to) return "the message is from its receiver";
      return message.term == Term(0) ? "the message has no term" : "";
    default:
      return "this message type is local and never sent between members";
  }
}

}  // namespace kvorum::raft
