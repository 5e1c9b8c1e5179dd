#pragma once

#include <string>

#include "absl/status/statusor.h"
#include "cmd/cli/settings.h"
#include "net/http/client/client.h"

namespace kvorum::cli {

/// Sends an HTTP or HTTPS request to the first endpoint, within the command's timeout. Does not log in.
absl::StatusOr<http::ClientResponse> CallHttp(const Settings& settings, std::string method, std::string path,
                                              http::Headers headers = {}, std::string body = {});

}  // namespace kvorum::cli
