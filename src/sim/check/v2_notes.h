#pragma once

#include "sim/check/history.h"
#include "store/v2store/event.h"
#include "store/v2store/store.h"

namespace kvorum::sim {

/// What the store answered, into `op`, which is answered by that.
void NoteV2Answer(const v2store::Result& result, V2Operation* op);

/// An event as it stands in a history.
V2Event NoteOf(const v2store::Event& event, Instant seen);

}  // namespace kvorum::sim
