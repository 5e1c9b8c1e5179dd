#pragma once

#include <concepts>
#include <string>
#include <string_view>

#include "fmt/format.h"

namespace kvorum::cli {

/// A JSON object on one line, with its fields in the order in which they are added.
class JsonObject {
 public:
  /// Invalid UTF-8 is written in base64, as "NAME_base64".
  JsonObject& Text(std::string_view name, std::string_view bytes);
  /// A number or a bool.
  JsonObject& Add(std::string_view name, std::integral auto value) {
    return Raw(name, fmt::to_string(value));
  }
  /// `json` is a value.
  JsonObject& Raw(std::string_view name, std::string_view json);

  std::string text() const { return "{" + fields_ + "}"; }

 private:
  std::string fields_;
};

}  // namespace kvorum::cli
