#pragma once

#include "absl/status/statusor.h"
#include "backend/backend.h"
#include "base/ids.h"
#include "settings/settings.h"

namespace kvorum::cluster {

// The settings in the database (docs/formats.md, "Cluster settings"). The pause and the number of voters also
// have the records that releases 0.2 and 0.3 keep. Those records win, because such a release may have run
// last.

/// Errors: DataLoss.
absl::StatusOr<settings::Settings> ReadSettings(backend::ReadView& view, ClusterId cluster);
void WriteSettings(backend::Backend& backend, ClusterId cluster, const settings::Settings& settings);

}  // namespace kvorum::cluster
