#pragma once

#include <string_view>

#include "absl/status/statusor.h"
#include "api/proxy/grpc/upstream.h"
#include "net/grpc/relay.h"

namespace kvorum::proxy_grpc {

/// Decides how a method that the proxy does not serve itself is relayed under --namespace. Borrows `prefix`.
/// Errors: Unimplemented for a method that would reach keys outside the namespace, and for an unknown one.
absl::StatusOr<grpc::Translation> TranslationOf(const KeyPrefix* prefix, std::string_view method);

}  // namespace kvorum::proxy_grpc
