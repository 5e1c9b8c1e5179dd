#pragma once

#include <string>
#include <vector>

#include "cmd/kvorum/systemd_syntax.h"

namespace kvorum::cmd {

/// The words of the single command in `sh -c "A=b etcd …"`, without the assignments. Empty if `arguments` do
/// not start a shell, or if only a shell could tell the command's words or settings.
std::vector<std::string> StartedByShell(const std::vector<std::string>& arguments, Lookup lookup);

}  // namespace kvorum::cmd
