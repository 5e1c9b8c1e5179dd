#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cmd/kvorum/systemd_files.h"

namespace kvorum::cmd {

/// Runs a program, and returns the exit status. Appends the standard output to `out`, unless null.
int RunProgram(const std::vector<std::string>& words, std::string* out = nullptr);

/// What the running systemd knows about a service. Null if systemd does not respond, has not loaded the
/// service, or has not seen the latest change of its files.
std::optional<LoadedUnit> AskSystemd(const std::string& service);

/// As `systemctl is-active` prints it: "active", "failed" and so on.
std::string StateOf(const std::string& service);
/// A service is also "activating" between two automatic restarts.
inline bool IsActive(const std::string& state) {
  return state == "active" || state == "activating" || state == "reloading";
}
/// Returns whether the service is running afterwards. Waits a few seconds for a service that reports no
/// readiness.
bool RestartService(const std::string& service);

/// The values of Group= and SupplementaryGroups=.
struct ServiceGroups {
  std::string primary;
  std::string supplementary;  ///< separated by spaces
};
ServiceGroups GroupsOf(const std::string& service);

/// How the main process of a service was started.
struct RunningProcess {
  std::vector<std::string> arguments;
  std::vector<std::string> environment;
  std::string root;  ///< below this folder, paths lead to the files that the process sees
};
/// Null if the service is not running, or this user may not inspect the process.
std::optional<RunningProcess> InspectService(const std::string& service);

}  // namespace kvorum::cmd
