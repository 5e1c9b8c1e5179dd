#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cmd/cli/settings.h"
#include "http/client/client.h"

namespace kvorum::cli {

/// Asks the first endpoint over plain HTTP or HTTPS, within the command's time-out. It does not log in.
absl::StatusOr<http::ClientResponse> CallHttp(const Settings& settings, std::string method, std::string path,
                                              http::Headers headers = {}, std::string body = {});

}  // namespace kvorum::cli
