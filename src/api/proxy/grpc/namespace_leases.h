#pragma once

#include <memory>

#include "api/proxy/grpc/upstream.h"
#include "net/grpc/server.h"

namespace kvorum::proxy_grpc {

// LeaseLeases and LeaseRevoke under --namespace, where a lease with a key outside the namespace does not
// exist. The cluster is asked for each lease's keys with the client's credentials. On the call's loop.

void ListLeasesOfNamespace(const Upstream& upstream, std::unique_ptr<grpc::UnaryCall> call);
void RevokeLeaseOfNamespace(const Upstream& upstream, std::unique_ptr<grpc::UnaryCall> call);

}  // namespace kvorum::proxy_grpc
