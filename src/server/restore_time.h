#pragma once

#include <cstdint>

#include "base/config/config.h"

namespace kvorum::server {

/// Returns the Unix time that --restore-to meant when the machine was first started with that text, or 0 if
/// the flag is no time. The answer is kept in `member/restore-time`, so that an age such as "15m" does not
/// move while the machine waits for others or restarts. REQUIRES: the data directory is locked
int64_t ResolveRestoreTime(const config::Config& config);
/// Call this once the member has data.
void ForgetRestoreTime(const config::Config& config);

}  // namespace kvorum::server
