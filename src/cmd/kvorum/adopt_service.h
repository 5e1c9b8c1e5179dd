#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/env.h"
#include "cmd/kvorum/systemd_files.h"

namespace kvorum::cmd {

/// The settings of a systemd service, from the unit file, drop-ins and environment files.
struct ServiceFiles {
  std::string unit_path;
  std::vector<std::string> drop_in_paths;
  std::vector<std::string> environment_paths;  ///< only the files that exist
  std::string user;                            ///< empty: root
  bool has_dynamic_user = false;
  bool has_system_call_filter = false;
  bool has_own_mounts = false;          ///< a path may lead to another file than in this process
  std::string working_directory = "/";  ///< the base of relative paths
  std::string command;                  ///< the value of ExecStart=
  std::string command_path;             ///< the file that has `command`
  /// `command` with variables expanded, beginning with the program. For a shell with a single command (`sh -c
  /// "A=b etcd …"`), these are the words of that command.
  std::vector<std::string> arguments;
  std::vector<std::string> environment;  ///< "NAME=value"
  /// The first line whose meaning to systemd is uncertain. The other fields are then only the likely reading.
  absl::Status doubt;
};

struct ServiceQuery {
  std::string root;  ///< the mount point of another system; empty for this system
  std::string name;  ///< without ".service"
  std::string host_name;
  std::string ignored_drop_in;         ///< the name of a drop-in to ignore; may be empty
  std::optional<LoadedUnit> loaded{};  ///< from a running systemd; otherwise the files are searched for
};

/// Errors: NotFound if there is no such service; FailedPrecondition if the service is masked or does not have
/// exactly one command; InvalidArgument if the command cannot be read; those of a file
/// that exists but cannot be read.
absl::StatusOr<ServiceFiles> ReadServiceFiles(const ServiceQuery& query, Env& env);

/// The service's command, with the program replaced by `program`.
std::string CommandWith(const ServiceFiles& files, const std::string& program);

}  // namespace kvorum::cmd
