#pragma once

#include "health/health_poller.h"
#include "member/member.h"

namespace kvorum::member {

/// What `member` says about its release.
PeerVersions VersionsOf(const Member& member);

/// The facts about `member`'s data that an operator needs to choose between two histories.
std::string DescribeData(Member& member);

// The two ports of a member's health::HealthPoller.

/// What `member` knows without asking anybody. `transport` may be null.
health::ClusterHealth Observe(Member& member, const PeerTransport* transport, const Clock& clock);
/// Asks `peer` for its release and, if it is Kvorum, for its state. A member of another history
/// than `history` counts as not responding. `calls` may be null.
void AskPeer(PeerCalls* calls, const cluster::Member& peer, identity::HistoryId history,
             MonotonicTime deadline, absl::AnyInvocable<void(health::HealthPoller::Answer)> done);

}  // namespace kvorum::member
