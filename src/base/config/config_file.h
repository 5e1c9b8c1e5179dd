#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/config/config.h"
#include "base/config/flag_table.h"

namespace kvorum::config {

/// What a config file says.
struct ConfigFile {
  std::vector<std::pair<const Flag*, Value>> settings;  ///< the last one of a flag counts
  std::vector<Note> notes;                              ///< of what has no effect
};

/// Reads a config file: YAML, of which JSON is a part, as etcd does. Keys count in any letter case; keys
/// without a value are as if they were not there. Errors: InvalidArgument, one line, with line and key.
/// With `errors`, a key with an invalid value is skipped, and its error is appended there.
absl::StatusOr<ConfigFile> ParseConfigFile(std::string_view content,
                                           std::vector<absl::Status>* errors = nullptr);

}  // namespace kvorum::config
