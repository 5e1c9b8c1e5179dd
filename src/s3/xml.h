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
  /// Its text; empty if there is none.
  std::string TextOf(std::string_view wanted) const;
};

/// The root. Errors: Unavailable, because what is malformed has mostly been cut off on its way.
absl::StatusOr<XmlElement> ParseXml(std::string_view document);

}  // namespace kvorum::s3
