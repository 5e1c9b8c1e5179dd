#pragma once

#include <span>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"

namespace kvorum::api_v2 {

// Forms and queries, as etcd accepts them (docs/internals/etcd/v2-keys.md, "Forms and queries").

/// The media type of a form.
inline constexpr std::string_view kFormType = "application/x-www-form-urlencoded";

/// Calls `field` for each well-formed pair of a query or form, in order. Both texts are decoded where they
/// stand in `text`, and views of it. Returns why a pair is malformed, or an empty string.
std::string ParseForm(std::span<char> text,
                      absl::FunctionRef<void(std::string_view name, std::string_view value)> field);

struct MediaType {
  std::string type;   ///< lower case, without its parameters
  std::string error;  ///< what is wrong, perhaps with the parameters alone; empty: nothing
};
/// The value of a Content-Type header.
MediaType ParseMediaType(std::string_view text);

}  // namespace kvorum::api_v2
