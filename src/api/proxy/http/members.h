#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "net/http/client/client.h"

namespace kvorum::proxy_http {

/// Where the members of a cluster are to be found; each list sorted and without doubles.
struct MemberUrls {
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  size_t unreachable = 0;  ///< members without client URLs: never started, or whoever told is behind
};

/// The body of GET /members of a peer URL (docs/internals/etcd/peer-protocol.md, "/members"). Errors:
/// InvalidArgument.
absl::StatusOr<MemberUrls> ParseMembers(std::string_view body);

/// An answer to it: of a member where it names its cluster, whatever its status. Errors: InvalidArgument.
absl::StatusOr<MemberUrls> ReadMembers(const http::ClientResponse& response);

}  // namespace kvorum::proxy_http
