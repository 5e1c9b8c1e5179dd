#pragma once

#include <string_view>

#include "net/http/handler.h"

namespace kvorum::http {

/// Redirects to `clean_path` (CleanPath of the decoded path) with the same query, as Go's request multiplexer
/// does. `status` is 301 for routes that only etcd 3.4 serves, and otherwise 307, which preserves a POST.
void RedirectTo(int status, std::string_view clean_path, const Request& request, ResponseWriter& writer);

}  // namespace kvorum::http
