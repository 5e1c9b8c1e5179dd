#pragma once

#include <string_view>

#include "base/ids.h"
#include "consensus/raft/types.h"
#include "net/http/client/client.h"
#include "node/member/ports.h"

namespace kvorum::peer {

// Interprets error responses to /raft requests (docs/internals/etcd/peer-protocol.md, "Pipeline" and
// "Streams").

inline constexpr std::string_view kFromRemovedMember = "cannot process message from removed member";
inline constexpr std::string_view kToMismatchedMember = "cannot process message to mismatch member";
inline constexpr std::string_view kRemovedMember = "removed member";
inline constexpr std::string_view kToFieldMismatch = "to field mismatch";

member::Refusal RefusalOf(const http::ClientResponse& response, raft::NodeId sender);

inline constexpr std::string_view kAnotherMember = "another member of this cluster";
/// Describes the responder if `response` did not come from the intended member of `cluster`. Otherwise empty.
std::string_view StrangerBehind(const http::ClientResponse& response, ClusterId cluster);

}  // namespace kvorum::peer
