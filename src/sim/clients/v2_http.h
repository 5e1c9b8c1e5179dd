#pragma once

#include "net/http/client/client.h"
#include "sim/check/history.h"

namespace kvorum::sim {

/// The HTTP request for `operation`, without a URL. REQUIRES: the operation has no expiration
http::ClientRequest V2RequestOf(const V2Operation& operation);
/// As NoteV2Answer. Returns false, and records nothing, if the response is not from the store.
bool NoteV2Response(const http::ClientResponse& response, V2Operation* operation);

}  // namespace kvorum::sim
