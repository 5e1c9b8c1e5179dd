#include "base/env.h"
#include "base/status.h"
#include "cmd/cli/snapshot.h"
#include "cmd/kvorumctl/command.h"

namespace kvorum::ctl {
namespace {

absl::Status Save(Session& session) {
  if (session.words().size() != 1) return BadArguments("snapshot save expects one argument <filename>");
  KVORUM_ASSIGN_OR_RETURN(const cli::Settings* settings, session.Configure());
  return cli::SaveSnapshot(*settings, session.words()[0], PosixEnv(), session.logger(), session.out);
}

}  // namespace

std::vector<Command> SnapshotCommands() {
  return {{.name = "snapshot save",
           .usage = "FILE",
           .summary = "Saves a snapshot of a member to a file, or with - to standard output",
           .example = "snapshot save backup.db --endpoints 10.0.0.1:2379",
           .group = Group::kCluster,
           .run = &Save}};
}

}  // namespace kvorum::ctl
