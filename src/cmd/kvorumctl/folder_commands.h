#pragma once

#include "absl/status/status.h"
#include "cmd/kvorumctl/session.h"

namespace kvorum::ctl {

/// `import FOLDER`.
absl::Status ImportFolder(Session& session);
/// `export --to FOLDER`.
absl::Status ExportFolder(Session& session);

}  // namespace kvorum::ctl
