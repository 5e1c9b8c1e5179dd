#pragma once

#include <string_view>

#include "absl/status/status.h"
#include "google/protobuf/message.h"

namespace kvorum::api_gateway {

/// JSON's white space.
inline bool IsSpace(char c) { return c == ' ' || c == '\t' || c == '\n' || c == '\r'; }

/// Decodes the JSON value at the start of `json` as etcd's gateway does (encoding/json, then protojson). A
/// field may occur once, under the declared or the lowerCamelCase name. Integers may use any notation or be
/// quoted, and bytes may use either base64 alphabet. Unknown fields and enum names are ignored.
/// Errors: InvalidArgument with Go's message.
/// REQUIRES: `message` is empty, and has no map fields (etcd uses none)
absl::Status DecodeJson(std::string_view json, google::protobuf::Message* message);

/// Returns Go's error for input that does not start with a complete object.
/// REQUIRES: `json` does not start with white space
absl::Status WhyNoObject(std::string_view json);

}  // namespace kvorum::api_gateway
