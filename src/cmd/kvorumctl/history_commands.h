#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "cmd/cli/connection.h"
#include "kvorum/client.h"

namespace kvorum::ctl {

/// The client library on a command's connection.
std::unique_ptr<Client> ClientOf(const cli::Connection& connection);

/// The beginning of a value, for one line.
std::string ShortValue(const std::string& value);

/// A time, or else a revision.
struct PastPoint {
  int64_t revision = 0;
  std::optional<WallTime> time{};
};
/// Parses --from, --to or --since. Errors come from cli::ExitWith.
absl::StatusOr<PastPoint> ParsePastPoint(const std::string& text);
/// Lets the server resolve a time, and prints the result. Errors: OutOfRange if the server has no record of
/// that time; others that Connection::Explain takes.
absl::StatusOr<int64_t> RevisionOf(const cli::Connection& connection, const PastPoint& point);
/// Both steps. Errors come from cli::ExitWith.
absl::StatusOr<int64_t> RevisionFrom(const cli::Connection& connection, const std::string& text);

}  // namespace kvorum::ctl
