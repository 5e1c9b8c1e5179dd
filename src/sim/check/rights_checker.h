#pragma once

#include "sim/check/history.h"

namespace kvorum::sim {

/// Checks that permissions were enforced while users and roles changed (docs/internals/etcd/v3-api.md,
/// "Authentication"). History::rights has the permissions for each range of revisions.
///
///  - At the revision of a successful write, the user could write the keys and read the returned values.
///  - At the revision of a successful read, the user could read the whole range.
///  - A watch sends no event from after the last revision at which the user could read the key.
///  - A denied request was forbidden at some time.
Violations CheckRights(const History& history);

}  // namespace kvorum::sim
