#pragma once

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/env.h"
#include "cmd/kvorum/systemd_syntax.h"

namespace kvorum::cmd {

/// The files of a service, and the variables that systemd gives to all services.
struct LoadedUnit {
  std::string name;  ///< without ".service"; not an alias
  std::string unit_path;
  std::vector<std::string> drop_in_paths;  ///< in the order of application
  Variables default_environment;
};

/// Finds files as systemd does. All paths are those of the system that is mounted at `root`, and absolute
/// symbolic links stay within that system.
class SystemFiles {
 public:
  /// `root` is empty for this system. Borrows `env`.
  SystemFiles(std::string root, Env* env) : root_(std::move(root)), env_(*env) {}

  /// A link to /dev/null reads as empty.
  absl::StatusOr<std::string> Read(const std::string& path) const;
  /// The sorted paths that match a pattern with wildcards. Errors: a directory exists, but cannot be read.
  absl::StatusOr<std::vector<std::string>> Match(const std::string& pattern) const;
  /// Errors: NotFound if there is no such service; InvalidArgument if the name is an alias.
  absl::StatusOr<LoadedUnit> FindUnit(const std::string& name) const;

 private:
  /// The path without symbolic links.
  std::string Resolve(const std::string& path) const;
  absl::StatusOr<bool> Exists(const std::string& path) const;
  absl::StatusOr<std::vector<std::string>> FindDropIns(const std::string& name) const;

  const std::string root_;
  Env& env_;
};

}  // namespace kvorum::cmd
