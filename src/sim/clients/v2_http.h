#pragma once

#include "http/client/client.h"
#include "sim/history.h"

namespace kvorum::sim {

/// The request as the v2 API takes it, without a URL. REQUIRES: it has no expiration
http::ClientRequest V2RequestOf(const V2Operation& operation);
/// As NoteV2Answer. False, with nothing noted, where the answer is not the store's.
bool NoteV2Response(const http::ClientResponse& response, V2Operation* operation);

}  // namespace kvorum::sim
