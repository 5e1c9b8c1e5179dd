#pragma once

#include <cstddef>
#include <memory>

#include "net/http/handler.h"

namespace kvorum::api_gateway {

/// Whether the request is a WebSocket upgrade. Only HTTP/1.1 supports these.
bool IsWebSocket(const http::Request& request);

/// Serves a POST to the same path over a WebSocket. Each client message becomes a line of the request body,
/// and each response line becomes a message. With `one_message`, the first message is the whole body.
/// Browsers cannot set headers, so a token may be sent as the subprotocol "Bearer, TOKEN".
/// REQUIRES: IsWebSocket(request)
std::unique_ptr<http::RequestSink> StartWebSocket(http::Handler& handler, const http::Request& request,
                                                  http::ResponseWriter& writer, size_t max_message_bytes,
                                                  bool one_message);

}  // namespace kvorum::api_gateway
