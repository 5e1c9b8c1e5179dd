#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "cmd/cli/connection.h"
#include "kvorum/client.h"

namespace kvorum::ctl {

/// The client library on a command's connection.
std::unique_ptr<Client> ClientOf(const cli::Connection& connection);

/// Parses --from or --to: a revision, or a time that the server resolves. Errors come from cli::ExitWith.
absl::StatusOr<int64_t> RevisionFrom(const cli::Connection& connection, const std::string& text);

}  // namespace kvorum::ctl
