#pragma once

#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/config/config.h"

namespace kvorum::config {

/// The parsed value of --join.
struct JoinList {
  std::vector<Url> fixed;
  std::vector<Url> names;  ///< resolved through SRV records, or to addresses with this scheme and port
};
/// An entry with a scheme, or with an IP address, is fixed. Scheme and port default to those of this member.
/// Errors: InvalidArgument.
absl::StatusOr<JoinList> ParseJoin(const Config& config);

bool IsAddress(const Url& url);
bool IsWildcard(const Url& url);
/// Whether only this machine can reach the URL.
bool IsLoopback(const Url& url);
/// A URL for `host` with the scheme and port of `like`.
Url At(const Url& like, std::string host);

/// The peer URL that a restart would choose, if the current one is no longer suitable.
/// REQUIRES: Config::finds_own_address
std::optional<Url> BetterPeerUrl(const Sources& sources, const Config& config);

/// Validates the flags around --join, and derives this member's URLs and name, so that all machines can use
/// the same command line. Errors: InvalidArgument.
absl::Status SettleJoin(const Sources& sources, absl::FunctionRef<bool(std::string_view flag)> given,
                        Config& config);

}  // namespace kvorum::config
