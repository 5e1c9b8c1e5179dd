#pragma once

#include "api/v3/call.h"
#include "proto/history.pb.h"
#include "store/undo/change.h"

namespace kvorum::api_v3 {

// The methods of kvorumpb.History with which the console undoes a deletion.
void FindDeletions(Call call);
void PlanUndo(Call call);

/// Thread-safe.
bool HasLeaseEnded(const member::Member& member, const undo::Version& version);
void SetPair(const undo::Version& version, mvccpb::KeyValue& pair);

}  // namespace kvorum::api_v3
