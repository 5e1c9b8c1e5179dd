#pragma once

#include <string>
#include <vector>

namespace kvorum::cmd {

/// `kvorum adopt`: shows how Kvorum would replace an etcd that is installed as a systemd service. --yes makes
/// the change, and --back reverts to etcd. Returns the exit status.
int RunAdoptCommand(const std::vector<std::string>& arguments);

}  // namespace kvorum::cmd
