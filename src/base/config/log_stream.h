#pragma once

#include <string_view>

namespace kvorum::config {

/// Whether an entry of --log-outputs is not the name of a file.
inline bool IsLogStream(std::string_view output) {
  return output == "default" || output == "stderr" || output == "stdout" || output == "systemd/journal";
}

}  // namespace kvorum::config
