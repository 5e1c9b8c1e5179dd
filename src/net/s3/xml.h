#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace kvorum::s3 {

struct XmlElement {
  std::string name;
  std::string text;
  std::vector<XmlElement> children;

  /// The first element of that name, at any depth below this one; null if there is none.
  const XmlElement* Find(std::string_view wanted) const;
  /// The text of that element; empty if there is none.
  std::string TextOf(std::string_view wanted) const;
};

/// Returns the root. Errors: Unavailable, because a malformed response is usually a truncated one.
absl::StatusOr<XmlElement> ParseXml(std::string_view document);

}  // namespace kvorum::s3
