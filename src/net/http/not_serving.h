#pragma once

#include <string_view>

namespace kvorum::http {

/// A header between the HTTP proxy and a member. In a response: the member does not serve yet, and has not
/// executed the request. In a request: the sender tries another member after such a response.
inline constexpr std::string_view kNotServingHeader = "kvorum-not-serving";

}  // namespace kvorum::http
