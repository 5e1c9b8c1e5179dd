#pragma once

#include <cstdint>

#include "api/v3/call.h"
#include "store/reads/response_body.h"

namespace kvorum::api_v3 {

/// KV.Range.
void Range(Call call);

/// KV.RangeStream (docs/internals/etcd/v3-api.md, "RangeStream").
void RegisterRangeStream(Core* core, grpc::Server* server);

/// Sends `body`, a response without its header, while it is copied out of the database. A corrupt record
/// breaks the response off. `count`: as for Call::Reply.
void ReplyFromDatabase(Call& call, int64_t revision, uint64_t term, reads::ResponseBody body, int64_t count);

}  // namespace kvorum::api_v3
