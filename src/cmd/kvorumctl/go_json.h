#pragma once

#include <string>

#include "google/protobuf/message.h"

namespace kvorum::ctl {

/// The JSON format of cluster and member IDs.
enum class Ids : uint8_t { kNumbers, kHex };

/// A message as Go's encoding/json writes etcd's structures: fields under their declared names, those without
/// a value left out, bytes in base64, enums as numbers.
std::string GoJson(const google::protobuf::Message& message, Ids ids = Ids::kNumbers);

/// The fields of a header, each followed by a comma, for embedding in another object.
std::string GoJsonFields(const google::protobuf::Message& header);

}  // namespace kvorum::ctl
