#pragma once

#include "sim/check/kv_checker.h"
#include "sim/check/kv_model.h"
#include "sim/history.h"

namespace kvorum::sim {

/// Whether no lock had two holders at one revision: who was told that he holds it does so from the revision
/// that he was told until his key ends, whatever he knows of that. And whether no request took a holder's key
/// away before he gave it back.
Violations CheckLocks(const History& history, const KvModel& model, const KvVerdict& verdict);

}  // namespace kvorum::sim
