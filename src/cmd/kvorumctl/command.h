#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "base/arguments.h"
#include "cmd/kvorumctl/session.h"

namespace kvorum::ctl {

/// The section of --help that lists a command. Commands in kHidden work, but are not listed.
enum class Group : uint8_t { kKeys, kCluster, kConcurrency, kUsers, kUtility, kHidden };

/// What a command does with --write-out.
enum class Output : uint8_t {
  kLikeEtcdctl,  ///< as in etcdctl, with a warning if the flag has no effect
  kText,         ///< simple or json; others are refused
  kTable,        ///< the same, and table for simple
};

struct Command {
  std::string_view name;   ///< "get", "lease grant"
  std::string_view usage;  ///< the arguments
  std::string_view summary;
  std::string_view example;  ///< without the program's name
  std::string details{};     ///< a further section of the help
  Group group = Group::kUtility;
  std::vector<CommandFlag> flags{};  ///< besides cli::GlobalFlags
  bool is_long = false;              ///< the output may need a pager
  Output output = Output::kLikeEtcdctl;
  int error_status = cli::kExitError;  ///< replaces kExitError, for commands whose result can be 1
  absl::Status (*run)(Session& session) = nullptr;
};

std::vector<Command> KeyCommands();
std::vector<Command> TxnCommands();
std::vector<Command> WatchCommands();
std::vector<Command> LeaseCommands();
std::vector<Command> MemberCommands();
std::vector<Command> EndpointCommands();
std::vector<Command> MaintenanceCommands();
std::vector<Command> SnapshotCommands();
std::vector<Command> LockCommands();
std::vector<Command> RegisterCommands();
std::vector<Command> UserCommands();
std::vector<Command> RoleCommands();
std::vector<Command> MirrorCommands();
std::vector<Command> CheckCommands();
std::vector<Command> EditCommands();
std::vector<Command> ListCommands();
std::vector<Command> DuCommands();
std::vector<Command> ExportCommands();
std::vector<Command> ImportCommands();
std::vector<Command> DiffCommands();
std::vector<Command> HistoryCommands();
std::vector<Command> ChangesCommands();
std::vector<Command> RollbackCommands();
std::vector<Command> DoctorCommands();
std::vector<Command> TopCommands();
std::vector<Command> ContextCommands();
std::vector<Command> AutopilotCommands();
std::vector<Command> SettingsCommands();
std::vector<Command> QuotaCommands();
std::vector<Command> ShadowCommands();
std::vector<Command> PodCommands();

}  // namespace kvorum::ctl
