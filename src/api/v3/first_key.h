#pragma once

#include <string_view>

#include "api/methods/methods.h"

namespace kvorum::api_v3 {

/// The first key that an encoded request of `method` names, or the name of its lock or election. Empty if the
/// method has no keys or the request is malformed. Points into `request`.
std::string_view FirstKeyOf(const api_methods::Method& method, std::string_view request);

}  // namespace kvorum::api_v3
