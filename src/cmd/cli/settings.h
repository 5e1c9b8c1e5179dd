#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/arguments.h"
#include "base/log.h"
#include "client/cluster.h"

namespace kvorum::cli {

/// etcdctl's flags for every command (docs/reference/ctl.md, "Flags for every command").
const std::vector<CommandFlag>& GlobalFlags();

/// Those between the commas.
std::vector<std::string> EndpointsIn(std::string_view list);

/// The environment, as "NAME=VALUE" lines.
using Environment = std::vector<std::string>;
Environment ProcessEnvironment();

/// What the global flags say, and where one is not given, the context, or ETCDCTL_ENDPOINTS and so on.
struct Settings {
  client::ClusterOptions cluster;
  std::chrono::nanoseconds command_timeout{0};
  bool command_timeout_given = false;
  std::string write_out;
  bool hex = false;
  bool has_login_of_context = false;  ///< which is for that cluster alone
};

/// That one setting, for input that is read before a password is.
size_t MaxRequestBytes(const Arguments& arguments, const Environment& environment);

/// Asks for a password where a user has none. A variable that a flag contradicts, and one that nobody knows,
/// are logged; the flag counts. Errors: cli::ExitWith, with the name of the flag or file.
absl::StatusOr<Settings> ReadSettings(const Arguments& arguments, const Environment& environment,
                                      Logger& logger);

}  // namespace kvorum::cli
