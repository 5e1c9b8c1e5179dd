#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "api/client/cluster.h"
#include "base/arguments.h"
#include "base/log.h"

namespace kvorum::cli {

/// etcdctl's flags for every command (docs/internals/etcd/ctl.md, "Flags for every command").
const std::vector<CommandFlag>& GlobalFlags();

/// Splits a comma-separated list.
std::vector<std::string> EndpointsIn(std::string_view list);

/// The environment, as "NAME=VALUE" lines.
using Environment = std::vector<std::string>;
Environment ProcessEnvironment();

/// The global flags, completed from the context and from variables such as ETCDCTL_ENDPOINTS.
struct Settings {
  client::ClusterOptions cluster;
  std::chrono::nanoseconds command_timeout{0};
  bool command_timeout_given = false;
  std::string write_out;
  bool hex = false;
};

/// Reads only --max-request-bytes, for input that is read before the password prompt.
size_t MaxRequestBytes(const Arguments& arguments, const Environment& environment);

/// Prompts for a missing password. Logs unknown variables, and variables that a flag overrides. Errors come
/// from ExitWith, and name the flag or file.
absl::StatusOr<Settings> ReadSettings(const Arguments& arguments, const Environment& environment,
                                      Logger& logger);

}  // namespace kvorum::cli
