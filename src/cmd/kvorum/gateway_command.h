#pragma once

#include <string>
#include <vector>

namespace kvorum::cmd {

/// `kvorum gateway …` (docs/internals/etcd/proxy-discovery.md, "TCP gateway"; docs/internals/etcd/flags.md,
/// "Gateway and gRPC proxy"). `arguments`: the whole command line. Runs until a signal ends the process. The
/// exit status, where it does not run. REQUIRES: BlockSignals was called
int RunGatewayCommand(const std::vector<std::string>& arguments);

}  // namespace kvorum::cmd
