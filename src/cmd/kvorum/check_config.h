#pragma once

#include "base/config/config.h"

namespace kvorum::cmd {

/// `kvorum --check-config`: prints what is wrong with the settings and the files that they name. Writes no
/// file, listens on no port and contacts no member or bucket. Returns the exit status.
int CheckConfig(const config::Loaded& loaded);

}  // namespace kvorum::cmd
