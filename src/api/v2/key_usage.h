#pragma once

#include <algorithm>
#include <string_view>

#include "api/v2/key_reply.h"
#include "net/admission/client.h"

namespace kvorum::api_v2 {

/// Encoding JSON costs a few times as much as sending the result.
inline admission::Usage UsageOfJson(int64_t requests, size_t bytes) {
  return {.requests = requests,
          .cost = admission::kRequestCost + 3 * admission::TransferCost(bytes),
          .sent_bytes = static_cast<int64_t>(bytes)};
}

/// Counts usage for `kvorumctl top`. `client` may be null. `path` is the key's full path in the store.
inline void CountUsage(admission::Client* client, std::string_view path, const admission::Usage& usage,
                       MonotonicTime now) {
  if (client == nullptr) return;
  client->Count(usage, now, [path] { return path.substr(std::min(path.size(), kClientsRoot.size())); });
}

}  // namespace kvorum::api_v2
