#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum::s3 {

struct Object {
  std::string key;
  uint64_t bytes = 0;
  bool operator==(const Object&) const = default;
};

struct Page {
  std::vector<Object> objects;
  std::string next;  ///< the token for the next page; empty on the last one
};

/// Parses a ListObjectsV2 response for `prefix`. Errors: Unavailable for any defect that might hide an
/// object, because a restore would then mistake an old state for the newest.
absl::StatusOr<Page> ParseListing(std::string_view xml, std::string_view prefix);

}  // namespace kvorum::s3
