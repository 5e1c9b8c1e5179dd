#include "cmd/cli/json_object.h"

#include "absl/strings/escaping.h"
#include "base/go_json.h"
#include "base/utf8.h"

namespace kvorum::cli {

JsonObject& JsonObject::Text(std::string_view name, std::string_view bytes) {
  if (!IsUtf8(bytes))
    return Text(fmt::format("{}_base64", name), absl::Base64Escape({bytes.data(), bytes.size()}));
  Raw(name, "");
  AppendJsonString(fields_, bytes);
  return *this;
}

JsonObject& JsonObject::Raw(std::string_view name, std::string_view json) {
  fields_ += fmt::format("{}\"{}\":{}", fields_.empty() ? "" : ",", name, json);
  return *this;
}

}  // namespace kvorum::cli
