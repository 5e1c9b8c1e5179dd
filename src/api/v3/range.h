#pragma once

#include <cstdint>

#include "api/v3/call.h"
#include "store/reads/response_body.h"

namespace kvorum::api_v3 {

/// KV.Range.
void Range(Call call);

/// KV.RangeStream (docs/internals/etcd/v3-api.md, "RangeStream").
void RegisterRangeStream(Core* core, grpc::Server* server);

/// Whether a request has changed the store, so that its client must not repeat it.
enum class Effect : uint8_t { kNone, kApplied };

/// Sends `body`, a response without its header, while it is copied out of the database. A corrupt record
/// breaks the response off. `count`: as for Call::Reply.
void ReplyFromDatabase(Call& call, int64_t revision, uint64_t term, reads::ResponseBody body, int64_t count,
                       Effect effect = Effect::kNone);

}  // namespace kvorum::api_v3
