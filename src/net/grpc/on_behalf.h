#pragma once

#include <string_view>

namespace kvorum::grpc {

/// Marks a call that a proxy makes for one of its clients. With this metadata, whatever its value, neither
/// Kvorum nor etcd takes the connection's certificate for a login.
inline constexpr std::string_view kOnBehalfMetadata = "grpcgateway-accept";

}  // namespace kvorum::grpc
