#include "node/peer/refusal.h"

#include <string>

#include "node/peer/identity.h"

namespace kvorum::peer {
namespace {

constexpr int kUnauthorized = 401;
constexpr int kForbidden = 403;
constexpr int kGone = 410;
constexpr int kServerError = 500;

bool BodyContains(const http::ClientResponse& response, std::string_view text) {
  return response.body.contains(text);
}

ClusterId ClusterOf(const http::ClientResponse& response) {
  const std::string* id = response.Find("x-etcd-cluster-id");
  return ClusterId(id == nullptr ? 0 : ParseId(*id).value_or(0));
}

}  // namespace

member::Refusal RefusalOf(const http::ClientResponse& response, raft::NodeId sender) {
  const bool removed = (response.status == kForbidden && BodyContains(response, kFromRemovedMember)) ||
                       (response.status == kGone && BodyContains(response, kRemovedMember));
  return {.reason = removed ? member::Refusal::Reason::kSenderRemoved : member::Refusal::Reason::kOther,
          .cluster = ClusterOf(response),
          .sender = sender};
}

std::string_view StrangerBehind(const http::ClientResponse& response, ClusterId cluster) {
  const ClusterId theirs = ClusterOf(response);
  // Real members omit the cluster ID from 503 (starting or stopping) and from 401 (TLS required).
  if (response.status == kUnauthorized) return "";
  if (theirs == ClusterId(0))
    return response.status < kServerError ? "a server that is not a cluster member" : "";
  if (theirs != cluster) return "a member of another cluster";
  const bool other = BodyContains(response, kToMismatchedMember) || BodyContains(response, kToFieldMismatch);
  return other ? kAnotherMember : "";
}

}  // namespace kvorum::peer
