#pragma once

#include <string>
#include <vector>

namespace kvorum::cmd {

/// `kvorum grpc-proxy …` (docs/internals/etcd/flags.md, "Gateway and gRPC proxy";
/// docs/internals/etcd/proxy-discovery.md, "gRPC proxy"). `arguments` is the whole command line. Returns the
/// exit status, or ends by the signal that stopped it.
int RunGrpcProxyCommand(const std::vector<std::string>& arguments);

}  // namespace kvorum::cmd
