#pragma once

#include "sim/check/history.h"
#include "sim/check/kv_checker.h"
#include "sim/check/kv_model.h"

namespace kvorum::sim {

/// Checks that no lock had two holders at one revision, and that no request deleted a holder's key before the
/// release. A client holds a lock from the revision of the grant until the key is deleted, even unnoticed.
Violations CheckLocks(const History& history, const KvModel& model, const KvVerdict& verdict);

}  // namespace kvorum::sim
