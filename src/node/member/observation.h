#pragma once

#include "node/health/health_poller.h"
#include "node/member/member.h"

namespace kvorum::member {

PeerVersions VersionsOf(const Member& member);

/// The facts about `member`'s data that an operator needs to choose between two histories.
std::string DescribeData(Member& member);

// The two ports of a member's health::HealthPoller.

/// The view of `member` without polling other members. `transport` may be null.
health::ClusterHealth Observe(Member& member, const PeerTransport* transport, const Clock& clock);
/// Polls `peer` for versions and, unless the peer runs etcd, for a report. A member of a history other than
/// `history` counts as unreachable. `calls` may be null.
void AskPeer(PeerCalls* calls, const cluster::Member& peer, identity::HistoryId history,
             MonotonicTime deadline, absl::AnyInvocable<void(health::HealthPoller::Answer)> done);

}  // namespace kvorum::member
