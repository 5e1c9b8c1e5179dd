#pragma once

#include "absl/status/statusor.h"
#include "base/ids.h"
#include "store/backend/backend.h"
#include "store/backend/compression_choice.h"
#include "store/settings/settings.h"

namespace kvorum::cluster {

// The settings in the database (docs/internals/formats.md, "Cluster settings"). The pause and the number of
// voters also have the records that releases 0.2 and 0.3 keep. Those records win, because such a release may
// have written the database, and because release 1.1.0 reads them in the same way.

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
