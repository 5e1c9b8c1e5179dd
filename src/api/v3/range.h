#pragma once

#include <string>

#include "api/v3/call.h"
#include "store/reads/records.h"

namespace kvorum::api_v3 {

/// KV.Range.
void Range(Call call);

/// KV.RangeStream (docs/internals/etcd/v3-api.md, "RangeStream").
void RegisterRangeStream(Core* core, grpc::Server* server);

/// The fields of a RangeResponse that follow its records.
std::string EncodeRangeTail(const reads::RangeAnswer& answer);

}  // namespace kvorum::api_v3
