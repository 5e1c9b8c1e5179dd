#pragma once

#include <cstdint>

#include "base/config/config.h"

namespace kvorum::cmd {

enum class FailsOn : uint8_t {
  kAnyMistake,
  kOutage,  ///< what keeps the member from starting or serving; other mistakes are warnings
};

/// `kvorum --check-config`: prints what is wrong with the settings and the files that they name. Writes no
/// file, takes no lock and binds no port, so the member may be running. Returns the exit status.
int CheckConfig(const config::Loaded& loaded, FailsOn fails_on);

}  // namespace kvorum::cmd
