#pragma once

#include "absl/status/statusor.h"
#include "base/ids.h"
#include "store/backend/backend.h"
#include "store/backend/compression_choice.h"
#include "store/settings/settings.h"

namespace kvorum::cluster {

// The settings in the database (docs/internals/formats.md, "Cluster settings"). The pause and the number of
// voters also have records of their own. Those are read only from a database without settings, as releases
// up to 0.3 left it, and are still written because release 2.0.0 lets them override the settings.

/// Errors: DataLoss.
absl::StatusOr<settings::Settings> ReadSettings(backend::ReadView& view, ClusterId cluster);
void WriteSettings(backend::Backend& backend, ClusterId cluster, const settings::Settings& settings);

/// The settings of a backup that a restored cluster keeps, whichever tool did the restore.
settings::Settings KeptByRestore(settings::Settings kept);
/// The compression setting and the quota that the database records. Errors: DataLoss.
absl::StatusOr<backend::CompressionChoice> ReadCompressionChoice(backend::ReadView& view);
/// Applies the stored compression setting and quota, for an offline defragmentation.
absl::Status FollowStoredSettings(backend::Backend& backend);

}  // namespace kvorum::cluster
