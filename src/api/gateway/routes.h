#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "google/protobuf/descriptor.h"

namespace kvorum::api_gateway {

/// The method behind a path of the gateway.
struct Route {
  std::string_view method;  ///< "/etcdserverpb.KV/Range"
  const google::protobuf::Descriptor* request = nullptr;
  const google::protobuf::Descriptor* response = nullptr;
  bool client_streams = false;
  bool server_streams = false;
  bool may_take_long = false;  ///< before the first response
};

/// Null for a path that is none of the gateway's (docs/internals/etcd/v3-api.md, "Services"). Lives for the
/// whole process.
const Route* FindRoute(std::string_view path);
std::vector<std::string> RoutePaths();

/// Whether the call behind a decoded path, below /v3/ or /v3beta/, may wait or work for any length of time
/// before it answers.
bool MayTakeLong(std::string_view path);

}  // namespace kvorum::api_gateway
